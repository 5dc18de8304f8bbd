"""Routes for operators and the web page: a key's scopes, the venue's activity, and its cluster."""

import asyncio
import time
from collections.abc import Callable
from datetime import UTC, datetime
from typing import Any

from fastapi import APIRouter, Request, Response

from seriatim.cluster.clients import watch_of
from seriatim.cluster.status import cluster_status
from seriatim.config import ClientConfig
from seriatim.errors import ConfigError
from seriatim.gateways.fix.status import running
from seriatim.gateways.http import schema
from seriatim.gateways.http.auth import Authenticator
from seriatim.gateways.http.keys import Scope
from seriatim.gateways.http.responses import JsonResponse, documented
from seriatim.metrics._activity import Activity

SAMPLE_INTERVAL_S = 0.9
"""A sample is reused for this long, because rates over a shorter time mean little."""


class SharedSample:
    """Caches the result of a blocking function, which runs in a thread at most once per `SAMPLE_INTERVAL_S`."""

    def __init__(self, sampler: Callable[[], dict[str, Any]]) -> None:
        self._sampler = sampler
        self._sampling = asyncio.Lock()
        self._sample: dict[str, Any] = {}
        self._sampled_at = 0.0

    async def get(self) -> dict[str, Any]:
        async with self._sampling:
            if time.monotonic() - self._sampled_at > SAMPLE_INTERVAL_S:
                self._sample = await asyncio.to_thread(self._sampler)
                self._sampled_at = time.monotonic()
        return self._sample


class OperationRoutes:
    """The operational request handlers."""

    def __init__(self, auth: Authenticator, venue: ClientConfig) -> None:
        self._auth, self._activity, self._watch = auth, Activity(venue.aeron_dir), watch_of(venue)
        self._activity_sample, self._cluster_sample = SharedSample(self._take_sample), SharedSample(self._query_cluster)
        self._leader_dir: str | None = None
        """The media driver directory of the last known leader, if the cluster file names one."""
        self.router = APIRouter(tags=["operation"])
        self.router.get("/key", **documented(schema.Key))(self.key)
        self.router.get("/activity", **documented(schema.Activity))(self.activity)
        self.router.get("/cluster", **documented(schema.Cluster))(self.cluster)

    async def key(self, request: Request) -> Response:
        """Get the name and scopes of the request's API key."""
        caller = self._auth.authorize(request, None)
        return JsonResponse({"name": caller.key.name, "scopes": sorted(caller.allowed)})

    async def activity(self, request: Request) -> Response:
        """Get the venue's rates since the last sample, its latencies, and the log position of each process."""
        self._auth.authorize(request, Scope.OPERATE)
        return JsonResponse(await self._activity_sample.get())

    async def cluster(self, request: Request) -> Response:
        """Get the role, term and lag of each member and standby. The gateway needs a member's key for this."""
        self._auth.authorize(request, Scope.OPERATE)
        return JsonResponse(await self._cluster_sample.get())

    def _query_cluster(self) -> dict[str, Any]:
        if self._watch is None:
            return {"leader": None, "nodes": [], "error": None}
        cluster = self._watch.current()
        try:
            status = cluster_status(cluster)
        except (ConfigError, OSError) as error:
            return {"leader": None, "nodes": [], "error": str(error)}
        if status["leader"] is not None:
            self._leader_dir = cluster.member(status["leader"]).aeron_dir
        nodes = [
            {"id": node["id"], "state": node.get("state", "no response")}
            | {name: node.get(name) for name in ("role", "term", "lag_commands")}
            for node in (*status["members"], *status["standbys"])
        ]
        return {"leader": status["leader"], "nodes": nodes, "error": None}

    def _take_sample(self) -> dict[str, Any]:
        clients = [client for gateway in running() for client in gateway["clients"].items()]
        fix_clients = [{"name": name, "state": client["state"], "why": client["why"]} for name, client in clients]
        return {
            "time": f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%S.%fZ}",
            **self._activity.sample(self._leader_dir),
            "fix_clients": fix_clients,
        }
