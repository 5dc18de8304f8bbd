__all__ = ["response_channel"]

def response_channel(request_channel: str, /) -> str:
    """Return the default response channel: IPC for IPC requests, and for UDP an ephemeral port on the local address
    that requests leave from. Looks up host names.
    """
