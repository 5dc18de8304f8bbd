"""Maps a FIX `Account` (1) to the venue's account number."""

import hashlib

NAMED_ACCOUNT_MIN = 2**31


def account_number(account: bytes) -> int:
    """Return the account number. A number below 2^32 is used as is; other text is hashed to 2^31 or above."""
    if account.isdigit() and int(account) < 2**32:
        return int(account)
    return NAMED_ACCOUNT_MIN + int.from_bytes(hashlib.sha256(account).digest()[:4], "little") % (NAMED_ACCOUNT_MIN - 1)
