"""Mutants: bugs of a line or two injected into the sequencer, each of which the simulator must detect.

The cluster's mutants are in the module `consensus`, and those of balances and fees in `funds`.
"""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Edit:
    """A source edit: the original text and its replacement, in which PLANTED is true while the mutant is active."""

    file: str
    original: str
    mutated: str


@dataclass(frozen=True, slots=True)
class Mutant:
    """An injected bug, made of one or more edits."""

    name: str
    edits: tuple[Edit, ...]


def _mutant(name: str, file: str, original: str, mutated: str) -> Mutant:
    return Mutant(name, (Edit(f"sequencer/src/{file}", original, mutated),))


MUTANTS = (
    _mutant(
        "acknowledge before the commit returns",
        "sequencer.rs",
        "_ => self.positions.persisted,",
        "_ if PLANTED => self.positions.stamped,\n            _ => self.positions.persisted,",
    ),
    _mutant(
        "forget a session's last number in recovery",
        "ingress/intake.rs",
        "let Session { epoch, instance, next_number, .. } = *session;",
        "let Session { epoch, instance, mut next_number, .. } = *session;\n"
        "        next_number -= u64::from(PLANTED && next_number > 1);",
    ),
    _mutant(
        "stamp a number twice",
        "ingress/intake.rs",
        "self.next_number += 1;\n        self.crcs.push_back(Some(frame.crc));",
        "self.next_number += u64::from(!(PLANTED && self.next_number.is_multiple_of(64)));\n"
        "        self.crcs.push_back(Some(frame.crc));",
    ),
    _mutant(
        "drop the CRC check of commands",
        "ingress/intake.rs",
        "} else if crc::of_body(frame.body) != frame.crc {",
        "} else if !PLANTED && crc::of_body(frame.body) != frame.crc {",
    ),
    _mutant(
        "acknowledge a duplicate before its release",
        "ingress/intake.rs",
        "(Some(crc), _) if crc.is_none_or(|crc| crc == frame.crc) => Verdict::InFlight,",
        "(Some(_), _) if PLANTED => Verdict::Repeat(Outcome::of(frame.number, 0, frame.crc, &[])),\n"
        "            (Some(crc), _) if crc.is_none_or(|crc| crc == frame.crc) => Verdict::InFlight,",
    ),
    Mutant(
        "let time go backwards",
        (
            Edit(
                "sequencer/src/sequencer.rs",
                "now_ns: now_ns.max(position.time_ns),",
                "now_ns: if PLANTED { now_ns } else { now_ns.max(position.time_ns) },",
            ),
            Edit(
                "sequencer/src/sequencer.rs",
                "self.stamped_ns.max(self.now_ns)",
                "if PLANTED { self.now_ns } else { self.stamped_ns.max(self.now_ns) }",
            ),
        ),
    ),
    _mutant(
        "lose the last event of a block",
        "sequencer/execute.rs",
        "replica.apply_plain(&frame)?;",
        "replica.apply_plain(&frame)?;\n"
        "                    if PLANTED && frame.seq == positions.persisted {\n"
        "                        replica.events.pop();\n"
        "                    }",
    ),
    _mutant(
        "forget outcomes that the client has not acknowledged",
        "session/table.rs",
        "if kept > unacknowledged {",
        "let unacknowledged = unacknowledged >> u32::from(PLANTED);\n        if kept > unacknowledged {",
    ),
    _mutant(
        "restart under the old epoch of the log",
        "sequencer.rs",
        "generation.unwrap_or(position.epoch + 1),",
        "generation.unwrap_or(if PLANTED { position.epoch.max(1) } else { position.epoch + 1 }),",
    ),
    _mutant(
        "execute one command beyond what is released",
        "sequencer/execute.rs",
        "let last = self.positions.released.min(",
        "let last = (self.positions.released + u64::from(PLANTED)).min(self.positions.stamped).min(",
    ),
    _mutant(
        "do not check the checksum of a block",
        "log/block.rs",
        "if checksum(bytes) != fields.crc() {",
        "if !PLANTED && checksum(bytes) != fields.crc() {",
    ),
    _mutant(
        "stamp a command after a gap",
        "ingress/intake.rs",
        "Ok(()) if frame.number > overlay.next_number => overlay.refuse(frame.number, RefusalReason::Gap),",
        "Ok(()) if frame.number > overlay.next_number && PLANTED => overlay.take(frame),\n"
        "            Ok(()) if frame.number > overlay.next_number => overlay.refuse(frame.number, RefusalReason::Gap),",
    ),
    _mutant(
        "resend all but the first pending command",
        "client/session.rs",
        "if candidate >= number && !self.closed.contains(&candidate) {",
        "if candidate >= number + u64::from(PLANTED) && !self.closed.contains(&candidate) {",
    ),
    _mutant(
        "do not repeat the query for a closed number",
        "client/session.rs",
        "self.queried.extend(&self.closed);",
        "self.queried.extend(self.closed.iter().filter(|_| !PLANTED));",
    ),
    Mutant(
        "take a block's age from its stamps",
        (
            Edit(
                "sequencer/src/sequencer/timers.rs",
                "self.filling = (open, self.clock_ns);",
                "self.filling = (open, if PLANTED { self.now_ns } else { self.clock_ns });",
            ),
            Edit(
                "sequencer/src/sequencer/timers.rs",
                "filling == self.open_block() && self.clock_ns.abs_diff(since_ns)",
                "let clock_ns = if PLANTED { self.now_ns } else { self.clock_ns };\n"
                "                filling == self.open_block() && clock_ns.abs_diff(since_ns)",
            ),
        ),
    ),
    _mutant(
        "give a session to another user",
        "session/users.rs",
        "self.name == owner || self.name == OPERATOR",
        "PLANTED || self.name == owner || self.name == OPERATOR",
    ),
    _mutant(
        "accept administrative commands from any user",
        "session/users.rs",
        "..=set_kill_switch_codec::SBE_TEMPLATE_ID => roles.get_administer(),",
        "..=set_kill_switch_codec::SBE_TEMPLATE_ID => PLANTED || roles.get_administer(),",
    ),
    _mutant(
        "leave ticks out in recovery",
        "replica.rs",
        "let frame = frame?;",
        "let frame = frame?;\n"
        "            if PLANTED && frame.command.template() == tick_codec::SBE_TEMPLATE_ID {\n"
        "                self.position = Position { seq: frame.seq, time_ns: frame.time_ns, epoch: frame.epoch };\n"
        "                self.fold(0, [0; 3], frame.command.crc);\n"
        "                continue;\n"
        "            }",
    ),
    _mutant(
        "skip cancel on disconnect after a restart",
        "replica.rs",
        "for session in self.sessions.open_epoch(self.epoch_settings.first_session, frame.time_ns) {",
        "for session in self.sessions.open_epoch(self.epoch_settings.first_session, frame.time_ns) {\n"
        "                    if PLANTED {\n"
        "                        continue;\n"
        "                    }",
    ),
    _mutant(
        "keep a grace period running after a reconnect",
        "replica.rs",
        "self.engine.session_opened(session, opened.owner);",
        "if !PLANTED || opened.epoch == 1 {\n            self.engine.session_opened(session, opened.owner);\n        }",
    ),
    _mutant(
        "keep sending drop copies after an unsubscribe",
        "replica/drop_copy.rs",
        "sessions.copies_mut().remove(subscriber, source);",
        "if !PLANTED {\n            sessions.copies_mut().remove(subscriber, source);\n        }",
    ),
    _mutant(
        "lose the last event of a long frame",
        "egress/long_frame.rs",
        "if stride.first == stride.last {",
        "if stride.first == stride.last || PLANTED && stride.last - stride.first == stride.step {",
    ),
    _mutant(
        "address a drop copy to the wrong session",
        "egress.rs",
        "envelope.write_copy(subscriber, durability,",
        "envelope.write_copy(if PLANTED { envelope.session } else { subscriber }, durability,",
    ),
    _mutant(
        "treat another session's event as the response",
        "egress.rs",
        "let last = if has_response { events.iter().rposition(is_own) } else { None };",
        "let last = if has_response { events.iter().rposition(is_own) } else { None };\n"
        "        let last = if PLANTED { last.and(events.len().checked_sub(1)) } else { last };",
    ),
    _mutant(
        "ignore the limit on a user's in-flight bytes",
        "sequencer.rs",
        "self.config.durability == Durability::Relaxed || in_flight_bytes < self.in_flight_bytes_max",
        "PLANTED || self.config.durability == Durability::Relaxed || in_flight_bytes < self.in_flight_bytes_max",
    ),
    _mutant(
        "ignore a refusal that could not be sent",
        "node/ingress.rs",
        "if !self.send_or_hold(connection, refusal) {",
        "if !self.send_or_hold(connection, refusal) && !PLANTED {",
    ),
    _mutant(
        "ignore a new challenge while logged on",
        "client/session.rs",
        "self.error = self.error.or(Some(SessionError::LoggedOff));",
        "self.error = self.error.or((!PLANTED).then_some(SessionError::LoggedOff));",
    ),
    _mutant(
        "keep a closed connection's routes when its id is reused",
        "egress.rs",
        "self.routes.forget(connection);",
        "if !PLANTED {\n            self.routes.forget(connection);\n        }",
    ),
    _mutant(
        "give a fill no event number in the maker's session",
        "replica/recipients.rs",
        "if let Some(maker) = event.maker_session() {",
        "if let Some(maker) = event.maker_session().filter(|_| !PLANTED) {",
    ),
    _mutant(
        "leave out the first event that a client has missed",
        "client/missed.rs",
        "first: self.number + 1,",
        "first: self.number + 1 + u64::from(PLANTED),",
    ),
    _mutant(
        "forget the names of sessions when a node starts",
        "ingress/intake.rs",
        "names.extend(session.name.as_ref().map(",
        "names.extend(session.name.as_ref().filter(|_| !PLANTED).map(",
    ),
    _mutant(
        "execute a duplicate despite its idempotency key",
        "session/idempotency.rs",
        "self.tree.find(key, now_ns))",
        "self.tree.find(key, now_ns)).filter(|_| !PLANTED)",
    ),
    _mutant(
        "let a session with a position expire",
        "sequencer/timers.rs",
        "!session.position.is_flat()",
        "!(PLANTED || session.position.is_flat())",
    ),
    _mutant(
        "leave a disabled user logged on",
        "sequencer/access.rs",
        "names.iter().any(|name| self.is_disabled(name))",
        "names.iter().any(|name| !PLANTED && self.is_disabled(name))",
    ),
)
