__all__ = ["response_channel"]

def response_channel(request_channel: str, /) -> str:
    """IPC for IPC; for UDP, an ephemeral port on the local address that requests leave from. Looks up host names."""
