"""Keeps the password in a store's address out of messages. Client libraries quote addresses that they cannot parse."""

import os
import re
from urllib.parse import unquote

IN_URL = re.compile(r":(?!//)(.*)@", re.DOTALL)
"""Matches the password in a URL, up to the last `@`, because the password may contain unescaped delimiters."""
IN_PARAMETER = re.compile(r"password\s*=\s*('(?:\\.|[^'])*'|[^\s&]*)")
FRAGMENT = re.compile(r"\w{4,}")
"""Matches a password fragment that a parser may quote. Shorter fragments would match ordinary words."""


def redact(message: str, address: str) -> str:
    """Replace everything in the message that may be a password of the address, or a part of one. REDISCLI_AUTH is
    redacted too, because Redis quotes the arguments of a command that it does not know.
    """
    found = [*IN_URL.findall(address), *IN_PARAMETER.findall(address), os.environ.get("REDISCLI_AUTH", "")]
    passwords = {form for password in found for form in (password.strip("'"), unquote(password)) if form}
    fragments = {fragment for password in passwords for fragment in FRAGMENT.findall(password)}
    for secret in sorted(passwords | fragments, key=len, reverse=True):
        message = re.sub(rf"(?<!\w){re.escape(secret)}(?!\w)", "***", message)
    return message
