"""The manual's example of a funded venue's file."""

import re
import tomllib

from seriatim.venue.listing import read_listing
from seriatim.venue.settings.declared import listing_values
from tests.root.page_reader import blocks, pages

EXAMPLE = next(blocks(pages()["operations/venue-file"].read_text().partition("## Assets and fees")[2])).text
NO_USER_RATES = re.sub(r".*bp.*\n", "", EXAMPLE)


def read(text: str) -> dict:
    return listing_values(read_listing(tomllib.loads(text)))
