"""Mutants of the cluster member and its write-ahead log, which a simulated cluster must detect."""

from seriatim.simulator.mutants import Edit, Mutant

CONSENSUS, READY, RECEIVE = (f"cluster/src/consensus{name}.rs" for name in ("", "/ready", "/receive"))
PERSISTENCE, LEADER = "cluster/src/consensus/persistence.rs", "cluster/src/member/leader.rs"
PARTICIPANTS = "cluster/src/consensus/participants.rs"
MEMBERSHIP, OPERATIONS = "cluster/src/consensus/membership.rs", "cluster/src/member/operations.rs"
HEALTH, LOST = "cluster/src/consensus/health.rs", "cluster/src/consensus/lost_blocks.rs"
CATCH_UP = "cluster/src/catch_up.rs"
HELD = "sequencer/src/node/held_refusals.rs"


def _replace(name: str, file: str, original: str, mutated: str) -> Mutant:
    return Mutant(name, (Edit(file, original, mutated),))


def _swap(name: str, file: str, original: str, expression: str, mutated: str) -> Mutant:
    """Replace one expression within `original`."""
    return _replace(
        name, file, original, original.replace(expression, f"(if PLANTED {{ {mutated} }} else {{ {expression} }})")
    )


def _before(name: str, file: str, statement: str, condition: str, addition: str) -> Mutant:
    """Insert statements that run under `condition`."""
    return _replace(name, file, statement, f"if PLANTED && {condition} {{ {addition} }}\n{statement}")


def _send_early(name: str, message_type: str) -> Mutant:
    addition = f"immediate.extend(held.extract_if(.., |message| message.msg_type == MessageType::{message_type}));"
    return _before(name, READY, "immediate.extend(held.extract_if(.., is_safe));", "true", addition)


STEP = "self.raft.step(message).ok();"
IS_VOTE_REQUEST = "matches!(message.msg_type, MessageType::MsgRequestVote | MessageType::MsgRequestPreVote)"

CONSENSUS_MUTANTS = (
    _send_early("acknowledge a block before the flush", "MsgAppendResponse"),
    _send_early("vote before the flush", "MsgRequestVoteResponse"),
    _swap(
        "keep a leader that no client reaches",
        HEALTH,
        "=> self.hand_over_for_clients()",
        "self.hand_over_for_clients()",
        "false",
    ),
    _swap(
        "keep a leader whose blocks are lost",
        HEALTH,
        "=> self.hand_over_without_blocks()",
        "self.hand_over_without_blocks()",
        "false",
    ),
    _swap(
        "start the log's time from one clock",
        "cluster/src/clock.rs",
        "refined(majority.reached_ns, now)",
        "majority.reached_ns",
        "now.wall_ns - now.steady_ns",
    ),
    _swap(
        "take a corrupt last record for a torn write",
        LOST,
        "self.lost.is_none() || log >=",
        "self.lost.is_none()",
        "self.lost.is_none_or(|lost| lost.durable_index == 0)",
    ),
    _swap("wait for a block that every member has torn", LOST, "if has_all &&", "has_all", "false"),
    _before(
        "count the leader's own copy before the flush",
        READY,
        "immediate.iter().for_each(",
        "self.leads(self.term())",
        "self.raft.on_persist_ready(number);",
    ),
    _replace(
        "vote twice in a term",
        RECEIVE,
        STEP,
        f"if PLANTED && {IS_VOTE_REQUEST} && self.raft.raft.state == raft::StateRole::Follower"
        f" && message.term == self.term() {{ self.raft.raft.vote = message.from; }}\n{STEP}",
    ),
    _swap("forget the vote in a restart", CONSENSUS, "{ (wal.state.term, wal.state.vote) }", "wal.state.vote", "0"),
    _replace(
        "vote for a candidate with a shorter log",
        RECEIVE,
        STEP,
        f"let mut message = message;\nif PLANTED && {IS_VOTE_REQUEST} {{ message.index = u64::MAX; }}\n{STEP}",
    ),
    _before(
        "commit a block of an earlier term",
        CONSENSUS,
        "let is_stalled = ",
        "self.role() == MemberRole::Leader",
        "let index = self.raft.raft.mut_prs().maximal_committed_index().0; self.raft.raft.raft_log.commit_to(index);",
    ),
    _swap(
        "publish uncommitted blocks", READY, "persistence.publish(self.commit(),", "self.commit()", "self.end().index"
    ),
    _swap(
        "execute a block as soon as it is proposed",
        LEADER,
        "&mut *io.storage, committed.index);",
        "committed.index",
        "consensus.end().index",
    ),
    _swap(
        "apply uncommitted blocks on a follower",
        "cluster/src/member.rs",
        "while replica.log_position().index < self.consensus.commit() &&",
        "self.consensus.commit()",
        "self.consensus.end().index",
    ),
    _swap(
        "let a deposed leader release its successor's commits",
        LEADER,
        "step_down(leader.released,",
        "leader.released",
        "self.consensus.end_at(self.consensus.commit()).unwrap().position()",
    ),
    _replace(
        "keep replaced blocks on the disk",
        PERSISTENCE,
        "self.written_index.min(index);",
        "self.written_index.min(index + u64::from(PLANTED));",
    ),
    _swap(
        "overwrite blocks before their checkpoint",
        PERSISTENCE,
        "self.ring.checkpointed(self.checkpointed);",
        "self.checkpointed",
        "self.published",
    ),
    _replace(
        "accept a torn record",
        "journal/src/record.rs",
        "!= self.body_crc {",
        "!= self.body_crc && !PLANTED {",
    ),
    _replace(
        "let a superseded leader send a final refusal",
        HELD,
        "|| !is_final(refusal.reason) {",
        "|| !is_final(refusal.reason) || PLANTED {",
    ),
    _before(
        "restart the log's time from the wall clock",
        LEADER,
        "self.consensus.clock.lead(",
        "true",
        "self.consensus.clock = crate::clock::LogClock::new(now);",
    ),
    _swap(
        "stop when one peer's hash differs",
        "cluster/src/member/reports.rs",
        "membership.voters, membership.majority())",
        "membership.majority()",
        "1",
    ),
    _replace(
        "keep running with a state that differs",
        "cluster/src/hashes.rs",
        ".count() >= majority",
        ".count() >= majority && !PLANTED",
    ),
    _replace(
        "pass a heartbeat to a rolled-back follower's Raft",
        RECEIVE,
        "message.commit > last_index",
        "message.commit > last_index && !PLANTED",
    ),
    _swap("let a wiped member join without asking its peers", PARTICIPANTS, ".count() >= needed {", "needed", "0"),
    _swap(
        "let a wiped member respond before it has joined",
        RECEIVE,
        "if self.has_joined() {",
        "self.has_joined()",
        "true",
    ),
    _swap(
        "forget the other participants in a restart",
        CONSENSUS,
        "participants: wal.state.participants,",
        "wal.state.participants",
        "wal.state.participants.iter().filter(|id| *id == config.id).collect()",
    ),
    _swap(
        "change the membership before a majority has stored the last change",
        MEMBERSHIP,
        "voters.iter().filter(has_stored).count() >= self.membership.majority()",
        "self.membership.majority()",
        "0",
    ),
    _swap(
        "change the membership before its majority has the committed blocks",
        MEMBERSHIP,
        "voters.iter().filter(has_blocks).count() >= self.membership.majority()",
        "self.membership.majority()",
        "0",
    ),
    _replace(
        "vote for a candidate with an older membership",
        RECEIVE,
        "membership < self.membership.version",
        "membership < self.membership.version && !PLANTED",
    ),
    _swap(
        "count a learner as a voter",
        MEMBERSHIP,
        "(id, ConfChangeType::AddLearnerNode)",
        "ConfChangeType::AddLearnerNode",
        "ConfChangeType::AddNode",
    ),
    _replace(
        "accept no commands after a transfer has failed",
        OPERATIONS,
        "leader.pending_action = Some(PendingAction::Reopen);",
        "leader.pending_action = Some(PendingAction::Reopen).filter(|_| !PLANTED);",
    ),
    _swap(
        "let each leader take its own newest logic version",
        LEADER,
        "replica.logic_version().max(self.upgrade_to)",
        "self.upgrade_to",
        "epoch.sequencer.logic_version",
    ),
    _swap(
        "upgrade as soon as one member can",
        OPERATIONS,
        "let (logic_version, id) = lowest;",
        "lowest",
        "highest",
    ),
    _swap(
        "recover without skipping the lost order ids",
        "sequencer/src/replica/generation.rs",
        "skip_ids(u64::from(epoch) * IDS_PER_GENERATION)",
        "u64::from(epoch) * IDS_PER_GENERATION",
        "self.engine.last_order_id().max(self.engine.last_trade_id()) + 1",
    ),
    _replace(
        "never again copy from a member that has one damaged block",
        CATCH_UP,
        "if outcome == Outcome::Conflict =>",
        "if PLANTED && outcome == Outcome::Lost || outcome == Outcome::Conflict =>",
    ),
    _replace(
        "copy a snapshot only for truncated blocks, not for damaged ones",
        CATCH_UP,
        "source.offer.snapshot >= index",
        "source.offer.snapshot >= index && (!PLANTED || source.offer.first_index > index)",
    ),
    _replace(
        "end every logon at a change of leader",
        "sequencer/src/replica.rs",
        "is_cluster && Some(epoch)",
        "!PLANTED && is_cluster && Some(epoch)",
    ),
    _replace(
        "accept another cluster's messages",
        "cluster/src/wire.rs",
        "if named_cluster == *cluster",
        "if PLANTED || named_cluster == *cluster",
    ),
)
