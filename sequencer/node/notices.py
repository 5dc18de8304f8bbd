"""Logs the notices of a node's native agent."""

from collections.abc import Iterable

from seriatim._common.log import Log

log = Log("seriatim.node")


def log_notices(notices: Iterable[tuple[bool, bytes, bytes, int]]) -> None:
    """Log notices of denied logons and of sessions running out. The agent limits them to a few per minute."""
    for is_denial, claimed_user, address, count in notices:
        if is_denial:
            user, source = (text.rstrip(b"\0").decode("ascii", "replace") for text in (claimed_user, address))
            log.warning("a logon was denied: wrong key for its user", user=user or "the operator",
                        source=source, logons=count)  # fmt: skip
        else:
            log.warning("sessions are running out: a reconnecting client can resume its session, and "
                        "--session-expiry closes unused ones", left=count)  # fmt: skip
