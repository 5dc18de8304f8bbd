"""The web page for trading and monitoring. Its files ship with this package and may connect only to this gateway."""

import hashlib
from collections.abc import Callable
from pathlib import Path

from fastapi import APIRouter, Request, Response

from seriatim.gateways.http.addresses import websocket_base
from seriatim.gateways.http.errors import HttpError

PAGE_DIR = Path(__file__).with_name("page")
MEDIA_TYPES = {".css": "text/css", ".html": "text/html", ".js": "text/javascript", ".svg": "image/svg+xml"}
CONTENT_SECURITY_POLICY = (
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self' {streams}; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
)


class PageRoutes:
    """The routes / and /page. `market` returns the market data address for a request's client."""

    def __init__(self, market: Callable[[Request], str | None]) -> None:
        self._market_url = market
        self._files = {path.name: path.read_bytes() for path in PAGE_DIR.iterdir() if path.suffix in MEDIA_TYPES}
        self._headers = {
            "Cache-Control": "no-cache",
            "Cross-Origin-Opener-Policy": "same-origin",
            "ETag": f'"{hashlib.sha256(b"".join(self._files.values())).hexdigest()[:16]}"',
            "Referrer-Policy": "no-referrer",
            "X-Content-Type-Options": "nosniff",
        }
        self.router = APIRouter(include_in_schema=False)
        self.router.get("/")(self.index)
        self.router.get("/page/{name}")(self.file)

    async def index(self, request: Request) -> Response:
        """Serve the page."""
        return self._respond(request, "index.html")

    async def file(self, request: Request, name: str) -> Response:
        """Serve one of the page's scripts, styles or images."""
        if name not in self._files:
            raise HttpError(404, "no_such_request", "the page has no such file")
        return self._respond(request, name)

    def _respond(self, request: Request, name: str) -> Response:
        streams = f"{websocket_base(request)}/stream", self._market_url(request)
        policy = CONTENT_SECURITY_POLICY.format(streams=" ".join(filter(None, streams)))
        headers = {**self._headers, "Content-Security-Policy": policy}
        if request.headers.get("if-none-match") == headers["ETag"]:
            return Response(status_code=304, headers=headers)
        return Response(self._files[name], headers=headers, media_type=MEDIA_TYPES[Path(name).suffix])
