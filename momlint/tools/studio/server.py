"""Serve the studio on the loopback interface with starlette and uvicorn.

A guard protects against other web pages and DNS rebinding, but not against local programs that can edit the file
anyway. Each request needs the session token and the right host. If the browser sends an origin, it must match too.
"""

from __future__ import annotations

import hmac
import json
import secrets
import socket
from typing import TYPE_CHECKING, Any, Final

from starlette.applications import Starlette
from starlette.requests import Request
from starlette.responses import HTMLResponse, JSONResponse, PlainTextResponse, Response
from starlette.routing import Route

from momlint.findings.masking.placeholders import Placeholders
from momlint.findings.masking.text import map_strings, mask
from momlint.tools.studio.request_values import RequestRefused
from momlint.tools.studio.session import ACTIONS
from momlint.tools.view.page import studio_page

if TYPE_CHECKING:
    from starlette.types import ASGIApp, Receive, Scope, Send

    from momlint.tools.studio.session import StudioSession

HOST: Final = "127.0.0.1"
#: The header that carries the token. Other origins cannot send it without a CORS preflight request.
TOKEN: Final = "x-momlint-token"
_HEADERS: Final = {
    "Cache-Control": "no-store",
    "Cross-Origin-Opener-Policy": "same-origin",
    "Cross-Origin-Resource-Policy": "same-origin",
    "Referrer-Policy": "no-referrer",
    "X-Content-Type-Options": "nosniff",
    "X-Frame-Options": "DENY",
}


class RequestGuard:
    """ASGI middleware that rejects a request with 403 unless it comes from the studio page."""

    def __init__(self, app: ASGIApp, token: str, port: int) -> None:
        self.app = app
        self.token = token.encode()
        self.hosts = {f"{name}:{port}" for name in (HOST, "localhost")}

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Handle one ASGI connection."""
        if scope["type"] == "lifespan":
            await self.app(scope, receive, send)
            return
        if scope["type"] != "http":
            return
        why = self._refusal(Request(scope))
        if why is None:
            await self.app(scope, receive, send)
        else:
            await PlainTextResponse(f"{why}\n", 403, headers=_HEADERS)(scope, receive, send)

    def _refusal(self, request: Request) -> str | None:
        """Return why a request is refused, or None if it is allowed.

        A request for the page carries the token in its query. Every other request carries it in a header.
        """
        # Reject repeated headers, because another component could read a different copy.
        hosts, origins = request.headers.getlist("host"), request.headers.getlist("origin")
        if len(hosts) != 1 or hosts[0].lower() not in self.hosts:
            return "the Host header does not match the studio's address"
        if origins and origins != [f"http://{hosts[0].lower()}"]:
            return "the request comes from another origin"
        sites = request.headers.getlist("sec-fetch-site")
        if sites not in ([], ["same-origin"], ["none"]):
            return "the request comes from another site"
        is_page = request.url.path == "/" and request.method in ("GET", "HEAD")
        tokens = request.query_params.getlist("token") if is_page else request.headers.getlist(TOKEN)
        if len(tokens) != 1 or not hmac.compare_digest(tokens[0].encode(), self.token):
            return "the token is missing or wrong; open the address that momlint printed"
        return None


def application(session: StudioSession, token: str, port: int) -> ASGIApp:
    """Create the ASGI application for one editing session."""
    placeholders = Placeholders()

    def page_data(status: str = "") -> dict[str, Any]:
        """Return the data for the page, with placeholders for the secrets in editable text."""
        return session.data(mask(status), placeholders.hide)

    async def show(request: Request) -> Response:
        session.follow_disk()
        text, policy = studio_page(page_data())
        return HTMLResponse(text, headers={**_HEADERS, "Content-Security-Policy": policy})

    async def data(request: Request) -> Response:
        """Send the data, unless the page already has the current ``revision``. Each page asks regularly."""
        session.follow_disk()
        if request.query_params.get("revision") == str(session.revision):
            return Response(status_code=204, headers=_HEADERS)
        return JSONResponse(page_data(), headers=_HEADERS)

    async def act(request: Request) -> Response:
        try:
            # Typed text comes with its base, and JSON escapes some characters of both.
            body = await _body(request, 4 * session.options.max_bytes)
            # Run in the main thread, where time limits work. Blocking is acceptable with a single user.
            session.follow_disk()
            status = ACTIONS[request.url.path](session, _restored(body, placeholders))
        except RequestRefused as refusal:
            error = {"error": mask(str(refusal)), **({"field": refusal.field} if refusal.field else {})}
            return JSONResponse(error, refusal.status, headers=_HEADERS)
        return JSONResponse(page_data(status), headers=_HEADERS)

    routes = [Route("/", show), Route("/data", data), *(Route(path, act, methods=["POST"]) for path in ACTIONS)]
    app = Starlette(routes=routes)
    # Do not redirect paths with a trailing slash.
    app.router.redirect_slashes = False
    return RequestGuard(app, token, port)


def _restored(body: dict[str, Any], placeholders: Placeholders) -> dict[str, Any]:
    """Replace the placeholders in a request body with their secrets.

    Raise `RequestRefused` if it is nested too deeply.
    """
    try:
        return dict(map_strings(body, placeholders.restore))
    except RecursionError as error:
        raise RequestRefused(400, "the request body is nested too deeply") from error


async def _body(request: Request, most: int) -> dict[str, Any]:
    """Parse the request body as a JSON object. Raise `RequestRefused` if it is invalid or longer than `most` bytes."""
    if request.headers.get("content-type", "").partition(";")[0] != "application/json":
        raise RequestRefused(415, "the content type must be application/json")
    pieces, size = [], 0
    async for piece in request.stream():
        size += len(piece)
        if size > most:
            raise RequestRefused(413, "the request body is too large")
        pieces.append(piece)
    try:
        body = json.loads(b"".join(pieces))
    except (ValueError, RecursionError) as error:
        raise RequestRefused(400, "the request body is not valid JSON") from error
    if not isinstance(body, dict):
        raise RequestRefused(400, "the request body must be a JSON object")
    return body


def listen(port: int) -> socket.socket:
    """Open a listening socket on loopback, or raise `OSError`. Port 0 selects a free port."""
    listening = socket.socket(socket.AF_INET, socket.SOCK_STREAM)
    try:
        listening.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        listening.bind((HOST, port))
        listening.listen()
    except OSError:
        listening.close()
        raise
    return listening


def address(listening: socket.socket, token: str) -> str:
    """Return the URL of the studio page, including the token."""
    return f"http://{HOST}:{listening.getsockname()[1]}/?token={token}"


def new_token() -> str:
    """Generate a random session token."""
    return secrets.token_urlsafe(24)


def serve(session: StudioSession, listening: socket.socket, token: str) -> None:
    """Serve requests until the program is interrupted."""
    import uvicorn

    app = application(session, token, listening.getsockname()[1])
    config = uvicorn.Config(
        app,
        log_level="warning",
        access_log=False,
        server_header=False,
        ws="none",
        lifespan="off",
        loop="asyncio",
        http="h11",
    )
    uvicorn.Server(config).run(sockets=[listening])
