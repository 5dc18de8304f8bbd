"""The account number under which the venue knows an `Account` (1)."""

import hashlib

NAMED_ACCOUNT_MIN = 2**31


def account_number(account: bytes) -> int:
    """Return the number that the gateway derives: a number below 2^32 is itself, and any other text is hashed."""
    if account.isdigit() and int(account) < 2**32:
        return int(account)
    return NAMED_ACCOUNT_MIN + int.from_bytes(hashlib.sha256(account).digest()[:4], "little") % (NAMED_ACCOUNT_MIN - 1)
