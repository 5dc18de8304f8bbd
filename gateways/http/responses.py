"""JSON responses, and their description for OpenAPI."""

import json
import math
from typing import Any

from fastapi import Response
from pydantic import TypeAdapter

from seriatim.gateways.http import schema
from seriatim.gateways.http.errors import HttpError

JSON = "application/json"
CONTENT_TYPE = b"content-type", JSON.encode()
to_json = json.JSONEncoder(separators=(",", ":")).encode

MODEL = "#/components/schemas/{model}"
"""Template of a model's reference in the OpenAPI description."""
PROBLEMS = {
    401: "the API key is missing or unknown",
    403: "the API key is not permitted to do this",
    404: "unknown order, instrument or key name",
    408: "the request did not arrive in time",
    409: "rejected by the venue (such as `insufficient_funds`), a retry of an order that ended long ago "
    "(`done_before`), or lost in a restore (`history_changed`)",
    410: "the requested history is no longer retained",
    413: "the request is too large",
    422: "the request is invalid, or its Idempotency-Key was used for a different request",
    429: "rate limit exceeded; wait for the time in Retry-After",
    503: "nothing was done: the venue is busy or unreachable; try again",
    504: "the outcome is unknown: the venue did not respond in time",
}


def documented(
    model: Any,
    status: int = 200,
    body: Any = None,
    problems: tuple[int, ...] = (),
    key: bool = False,
    *,
    is_public: bool = False,
) -> dict[str, Any]:
    """Return a route's OpenAPI options. FastAPI cannot infer them, because the handler parses the request.

    With `key`, the route accepts an Idempotency-Key. With `is_public`, the API key is optional.
    """
    extra: dict[str, Any] = {"security": [{"key": []}, {}] if is_public else [{"key": []}]}
    if body is not None:
        body_schema = TypeAdapter(body).json_schema(ref_template=MODEL)
        body_schema.pop("$defs", None)  # the models are among the description's components
        extra["requestBody"] = {"required": True, "content": {JSON: {"schema": body_schema}}}
    if key:
        extra["parameters"] = [
            {
                "name": "Idempotency-Key",
                "in": "header",
                "description": "a string of your choice; retries with the same key are executed only once",
                "schema": {"type": "string", "minLength": 1, "maxLength": schema.CLIENT_ORDER_ID_CHARACTERS_MAX},
            }
        ]
    # Given the model instead of a reference, FastAPI would build a validator for each status of each route.
    problem = {JSON: {"schema": {"$ref": MODEL.format(model=schema.Problem.__name__)}}}
    errors = {
        code: {"content": problem, "description": PROBLEMS[code]} for code in (401, 403, 422, 429, 503, *problems)
    }
    return {"responses": {status: {"model": model}, **errors}, "status_code": status, "openapi_extra": extra}


class JsonResponse(Response):
    """A JSON response that skips Starlette's header processing. Content given as bytes is already JSON."""

    def __init__(self, content: Any, status: int = 200) -> None:
        self.status_code, self.background = status, None
        self.body = content if isinstance(content, bytes) else to_json(content).encode()
        self.raw_headers = [CONTENT_TYPE, (b"content-length", b"%d" % len(self.body))]


def error_response(error: HttpError) -> JsonResponse:
    """Build the response for an error."""
    response = JsonResponse(error.problem(), error.status)
    if error.retry_after_s:
        response.headers["Retry-After"] = str(math.ceil(error.retry_after_s))
    if error.status == 401:
        response.headers["WWW-Authenticate"] = "Bearer"
    return response
