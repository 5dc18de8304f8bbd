"""The log entries of the native client, which calls these functions."""

from seriatim._common.log import Log

log = Log("seriatim.client")


def fell_back(tries_udp_in_s: float) -> None:
    log.warning("UDP does not get through: a client goes by gRPC", tries_udp_in_s=tries_udp_in_s)


def returned() -> None:
    log.info("UDP is good again: a client is back on it")


def recorder_refused(session: int, reason: str) -> None:
    log.warning("a recorder does not tell a client what it missed", reason=reason.upper(), session=session)
