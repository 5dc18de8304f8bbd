"""Readiness notification for systemd units of `Type=notify`."""

import os
import socket


def notify_ready() -> None:
    """Send READY=1 as sd_notify(3) does. Does nothing unless NOTIFY_SOCKET is set."""
    address = os.environ.get("NOTIFY_SOCKET", "")
    if not address:
        return
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notifier:
        notifier.sendto(b"READY=1", address.replace("@", "\0", 1) if address.startswith("@") else address)
