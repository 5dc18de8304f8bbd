"""Logging callbacks for the native client."""

from seriatim._common.log import Log

log = Log("seriatim.client")


def log_fallback(tries_udp_in_s: float) -> None:
    log.warning("UDP is failing; the client has fallen back to gRPC", tries_udp_in_s=tries_udp_in_s)


def log_return_to_udp() -> None:
    log.info("UDP has recovered; the client has returned to it")


def log_recorder_refusal(session: int, reason: str) -> None:
    log.warning("a recorder refused to replay a client's missed events", reason=reason.upper(), session=session)
