"""`seriatim fix account`, which maps account names to numbers."""

import json

import pytest
from click.testing import CliRunner

from seriatim.errors import ConfigError
from seriatim.tools.fix import account


def test_names_that_share_a_number_are_reported():
    lines = CliRunner().invoke(account, ["7", "F25155", "F25155", "--json"], catch_exceptions=False).output.splitlines()
    assert (len(lines), json.loads(lines[0])) == (3, {"name": "7", "account": 7})
    with pytest.raises(ConfigError, match="'F25155' and 'F35683'"):
        CliRunner().invoke(account, ["F25155", "7", "F35683"], catch_exceptions=False)
