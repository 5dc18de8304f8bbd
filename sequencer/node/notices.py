"""Logs the notices of a node's native agent."""

from collections.abc import Iterable

from seriatim._common.log import Log

log = Log("seriatim.node")

DENIED, SESSIONS_LOW, THROTTLED = range(3)
"""The agent's `NoticeKind`."""


def log_notices(notices: Iterable[tuple[int, bytes, bytes, int]]) -> None:
    """Log the agent's notices. It limits them to a few per minute."""
    for kind, user_name, address, count in notices:
        user, source = (text.rstrip(b"\0").decode("ascii", "replace") for text in (user_name, address))
        if kind == DENIED:
            log.warning("a logon was denied: wrong key for its user", user=user or "the operator",
                        source=source, logons=count)  # fmt: skip
        elif kind == SESSIONS_LOW:
            log.warning("sessions are running out: a reconnecting client can resume its session, and "
                        "--session-expiry closes unused ones", left=count)  # fmt: skip
        elif kind == THROTTLED:
            log.warning("a session is throttled: it sends more than the recorder can take, or far more than its "
                        "limits allow", session=count, user=user or "the operator")  # fmt: skip
