"""Responds to a query for a page of an owner's statement, from the event log."""

import json
from collections.abc import Mapping

from seriatim.auth.users import user_label
from seriatim.client._statement import ENTRIES_MAX, StatementPage
from seriatim.recorder.event_log import EventLog
from seriatim.recorder.event_log.statement_reader import StatementReader
from seriatim.recorder.replay.context import RecorderContext
from seriatim.recorder.replay.funds_source import FundsSource
from seriatim.recorder.replay.table_source import ReadBarrier
from seriatim.schemas import Boolean, FundsRequest, Roles, StatementRequest


class StatementSource(FundsSource):
    """The statement of the owner whose funds the same request would get."""

    def __init__(
        self,
        log: EventLog,
        context: RecorderContext,
        barrier: ReadBarrier,
        request: StatementRequest,
        roles: Mapping[str, Roles],
    ) -> None:
        for_funds = FundsRequest(
            correlation_id=request.correlation_id,
            session=0,
            proof=request.proof,
            user=request.user,
            on_behalf_of=request.on_behalf_of,
            tenant=request.tenant,
            all_owners=Boolean.FALSE,
        )
        super().__init__(context.replica, barrier, for_funds, roles)
        self._log, self._context = log, context
        self._position, self._limit = (request.from_seq, request.from_index), min(request.entries_max, ENTRIES_MAX)

    def _payload(self, owner: str | None) -> bytes:
        assert owner is not None
        context, label = self._context, user_label(owner)
        with context.committer.collecting():
            head, generation = context.statements.heads.of(label), context.replica.state.generation
        reader = StatementReader(label, min(self._position, head) if self._position[0] else head, self._limit)
        reader.read(self._log)
        next_position = reader.position if reader.position[0] and not reader.is_truncated else None
        return json.dumps(StatementPage(generation, next_position, reader.is_truncated, reader.entries)).encode()
