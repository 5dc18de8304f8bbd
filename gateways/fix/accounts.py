"""Maps a FIX `Account` (1) to the venue's account number."""

from seriatim.engine.accounts import NAMED_ACCOUNT_MIN, hashed_number, number_or_digest

__all__ = ["NAMED_ACCOUNT_MIN", "account_number"]


def account_number(account: bytes) -> int:
    """Return a number below 2^32 as is, and the hash of other text, from 2^31 on. A name has another number if its
    owner has an earlier name with the same hash; `seriatim.engine.NameAccount` asks the venue.
    """
    return hashed_number(number_or_digest(account))
