"""The gateway's address as a client sees it. Behind a reverse proxy, that is not the listen address.

The proxy headers are trusted because they affect only the response to the request that carries them.
"""

import re

from starlette.requests import Request

from seriatim.gateways.settings import is_loopback

HOST = re.compile(r"([A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\])(?::(\d{1,5}))?")
PREFIX = re.compile(r"(/[A-Za-z0-9._~%-]+)*/?")
PROXY_HEADERS = ("forwarded", "x-forwarded-for", "x-forwarded-host", "x-forwarded-proto", "x-forwarded-prefix")


def is_proxied(request: Request) -> bool:
    """Return True if a request to a loopback port has come through a proxy or a tunnel."""
    if any(name in request.headers for name in PROXY_HEADERS):
        return True
    host = HOST.fullmatch(request.headers.get("host", ""))
    return host is not None and not (
        is_loopback(host[1].strip("[]").lower()) and int(host[2] or 80) == request.scope["server"][1]
    )


def websocket_base(request: Request) -> str:
    """Return the base URL for this client's WebSockets, without a trailing slash."""
    forwarded = _forwarded(request)
    hosts = forwarded.get("host", ""), _first(request, "x-forwarded-host"), _first(request, "host")
    host = next(filter(HOST.fullmatch, hosts), "localhost")
    scheme = (forwarded.get("proto") or _first(request, "x-forwarded-proto") or request.scope["scheme"]).lower()
    prefix = _first(request, "x-forwarded-prefix")
    prefix = prefix.rstrip("/") if PREFIX.fullmatch(prefix) else ""
    return f"{'wss' if scheme in ('https', 'wss') else 'ws'}://{host}{prefix}"


def _first(request: Request, name: str) -> str:
    """Return the first value of a header, which the proxy nearest to the client has set."""
    return request.headers.get(name, "").partition(",")[0].strip()


def _forwarded(request: Request) -> dict[str, str]:
    """The parameters of the header Forwarded (RFC 7239)."""
    pairs = (pair.partition("=") for pair in _first(request, "forwarded").split(";"))
    return {name.strip().lower(): value.strip().strip('"') for name, _, value in pairs}
