"""Logs the notices of a node's native agent."""

from collections.abc import Callable
from typing import Any

from seriatim._common.log import Log
from seriatim._native import ffi

log = Log("seriatim.node")

LOGON_DENIED = 1
"""The `seriatim_notice_t` kind for denied logons. The only other kind warns that sessions are running out."""


def log_notices(take_notice: Callable[[Any], bool]) -> None:
    """Log all pending notices. The agent limits them to a few per minute."""
    notice = ffi.new("seriatim_notice_t *")
    while take_notice(notice):
        if notice.kind == LOGON_DENIED:
            user, source = (
                bytes(text).rstrip(b"\0").decode("ascii", "replace") for text in (notice.user, notice.source)
            )
            log.warning("a logon was denied: its key is not that of its user", user=user or "the operator",
                        source=source, logons=notice.count)  # fmt: skip
        else:
            log.warning("sessions are running out: a client that connects again can take up its old session, and "
                        "--session-expiry ends those that nobody uses", left=notice.count)  # fmt: skip
