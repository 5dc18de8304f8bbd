"""A service's callbacks, timers and outputs, on a scripted log."""

import math
import random
from contextlib import nullcontext
from types import SimpleNamespace

import numpy as np
import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from seriatim import Service
from seriatim._core import bus
from seriatim.engine import EVENT, NewOrder, Side, command_body
from seriatim.errors import ConfigError, ServiceDiverged, ServiceFailed
from seriatim.recorder.event_log import Events
from seriatim.recorder.follow.sources import position_after
from seriatim.schemas import Publish, Roles, ServiceMark, ServiceStarted
from seriatim.services._execution.records import STATE
from seriatim.services._execution.timers import STALE_ENTRIES_MIN, Timers
from seriatim.services._journal_check.comparison import compare_outputs
from seriatim.services._protocol.intervals import Intervals
from seriatim.services._protocol.machine import ServiceMachine
from seriatim.services._protocol.record_writer import RecordWriter
from tests.dataset.scripted_day import OPEN_NS
from tests.services.scripted_log import ScriptedLog, pending_payloads


class Echo(Service):
    topics = ("in",)

    def __init__(self, changes=None):
        self.changes = changes or {}

    def on_message(self, message):
        for payload in self.changes.get(message.payload, [message.payload]):
            self.publish("out", payload)


class Alarm(Service):
    topics = ("set", "cancel")

    def on_message(self, message):
        name, *at_ns = message.payload.decode().split()
        self.publish("out", f"{message.topic} {name}".encode())
        self.set_timer(name, OPEN_NS + int(*at_ns)) if at_ns else self.cancel_timer(name)

    def on_timer(self, name):
        self.publish("out", f"{name} at {self.now_ns - OPEN_NS}".encode())

    def snapshot(self):
        return b""


def run(service, log, folder):
    machine = ServiceMachine(service, "s")
    for batch in log.batches(folder):
        machine.apply(*batch)
    return machine


@pytest.mark.parametrize("size", [1, 2, 3, 1000])
def test_timers_fire_in_log_time_wherever_batches_and_snapshots_fall(size, tmp_path):
    log = ScriptedLog()
    for at_ns, text in enumerate([b"z 20", b"a 20", b"moved 10", b"moved 30", b"past 0", b"gone 25", b"never 41"]):
        log.publish("set", text, at_ns=at_ns)
    log.publish("cancel", b"gone", at_ns=19)
    log.publish("cancel", b"a", at_ns=20)
    log.publish("unrelated", at_ns=35)
    log.probe(at_ns=40)
    machine = ServiceMachine(Alarm(), "s")
    for batch in log.batches(tmp_path, size):
        machine.apply(*batch)
        snapshot, machine = machine.snapshot(), ServiceMachine(Alarm(), "s")
        machine.restore(snapshot)
    assert b", ".join(pending_payloads(machine)[4:]) == (
        b"set past, past at 4, set gone, set never, cancel gone, z at 20, a at 20, cancel a, moved at 30"
    )


@given(st.lists(st.tuples(st.sampled_from("abcd"), st.integers(-2, 9))))
@settings(suppress_health_check=[HealthCheck.too_slow])
def test_timers_match_a_dictionary(steps):
    timers, model = Timers(), {}
    for seq, (name, time_ns) in enumerate(steps):
        if time_ns >= 0:
            timers.set(name, time_ns, seq)
            model[name] = time_ns, seq, name
        elif time_ns == -1:
            timers.cancel(name)
            model.pop(name, None)
        elif model:
            assert timers.pop() == model.pop(min(model, key=model.get))
        assert timers.next_ns == min(model.values(), default=[math.inf])[0]


def test_a_timer_that_is_moved_forever_takes_bounded_memory():
    timers = Timers()
    for time_ns in range(10_000):
        timers.set("idle" if time_ns else "first", time_ns, 1)
    assert len(timers.single._heap) < 2 * STALE_ENTRIES_MIN


def test_a_service_gets_its_topics_its_replies_and_all_events_in_log_order(tmp_path):
    log, seen, order = ScriptedLog(), [], NewOrder(1, 1, Side.BUY, 1, 100)

    class Watcher(Service):
        topics = ("in",)

        def on_message(self, message):
            seen.append(message.payload)
            if message.payload == b"buy":
                self.submit(order)

        def on_event(self, item):
            seen.append((type(item.event).__name__, self.is_own(item.event.session)))

    log.publish("in", b"buy")
    log.output(b"", command=command_body(order))
    log.publish("other", b"another topic")
    log.publish("in", b"another's reply", reply=(1, 1))
    log.publish("other", b"own reply", reply=(1, log.service))
    log.publish("in", b"without the role", session=log.log_on("desk", "service:s"))
    assert run(Watcher(), log, tmp_path).outputs.logged == 1
    assert seen == [("InstrumentDefined", False), b"buy", ("Accepted", True), b"own reply", ("Rejected", False)]


@pytest.mark.parametrize("seed", range(5))
@pytest.mark.parametrize("knows_session", [False, True])
def test_what_a_recorder_omits_changes_no_input_and_no_output(seed, knows_session, tmp_path):
    class Watcher(Alarm):
        def __init__(self):
            self.seen = []

        def on_message(self, message):
            self.seen.append(message)
            super().on_message(message)

        def on_event(self, item):
            self.seen.append(item)

    rng, log = random.Random(seed), ScriptedLog()
    sessions = [1] * 9 + [log.log_on("desk", "without the role")]
    for at_ns in range(200):
        topic, reply = rng.choice(["set", *["other"] * 5]), rng.choice([*[(0, 0)] * 6, (1, 1), (1, log.service)])
        payload = b"%d %d" % (at_ns % 7, at_ns + rng.randrange(30))
        log.publish(topic, payload, at_ns=at_ns, reply=reply, session=rng.choice(sessions))
        if at_ns == 100:
            (tmp_path / "early").mkdir()
            for command in run(Watcher(), log, tmp_path / "early").outputs.pending().commands:
                log.output(b"", command=command)
    whole, thinned, rows_left = ServiceMachine(Watcher(), "s"), ServiceMachine(Watcher(), "s"), 0
    selection = bus.Selection(whole.topics, log.service * knows_session)
    for batch, position in log.batches(tmp_path, 25):
        rows, commands = bus.omit_messages(selection, np.ascontiguousarray(batch.rows), batch.commands)
        part = Events(np.frombuffer(rows, EVENT), batch.listings, batch.attribution, commands)
        whole.apply(batch, position)
        thinned.apply(part, position_after(part, "", 1))
        rows_left += len(part)
    assert (thinned.service.seen, thinned.snapshot()) == (whole.service.seen, whole.snapshot())
    assert whole.outputs.logged
    assert rows_left < log.seq - 60


def test_a_different_output_names_its_input(tmp_path):
    log = ScriptedLog()
    _, seq, _ = (log.publish("in", payload) for payload in (b"a", b"b", b"c"))
    log.output(b"a")
    log.output(b"x")
    with pytest.raises(ServiceDiverged, match=f"output 2, .*b'x'.*b'b' for the input at seq {seq}") as raised:
        run(Echo(), log, tmp_path)
    assert raised.value.seq == seq


@pytest.mark.parametrize(("skipped", "text"), [(0, "no such output"), (5, "from_seq")])
def test_an_output_that_the_copy_lacks_stops_it(skipped, text, tmp_path):
    log = ScriptedLog()
    for _ in range(skipped + 1):
        log.output(b"a")
    with pytest.raises(ServiceDiverged, match=text):
        ServiceMachine(Echo(), "s").apply(*log.batches(tmp_path, size=1)[-1])


def test_an_output_of_another_schema_version_is_the_same(tmp_path):
    log, command = ScriptedLog(), bus.encode("out", b"a", 0, 0)
    log.publish("in", b"a")
    log.output(b"", command=command[:6] + b"\x63\0" + command[8:])
    assert run(Echo(), log, tmp_path).outputs.logged == 1


@pytest.mark.parametrize(
    ("payload", "text"), [("text", "encode the text"), (7, "not int"), (bytes(16_001), "limit")], ids=type
)
def test_a_callback_that_raises_names_its_input(payload, text, tmp_path):
    log = ScriptedLog()
    _, seq, _ = (log.publish("in", payload) for payload in (b"a", b"b", b"c"))
    with pytest.raises(ServiceFailed, match=f"{text}.* on_message, for the message on 'in' at seq {seq}"):
        run(Echo({b"b": [payload]}), log, tmp_path)
    with pytest.raises(ConfigError, match="only in on_message"):
        Echo().publish("out", b"")


async def coroutine(*_):
    pass


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("topics", "in"),
        ("topics", [""]),
        ("topics", [1]),
        ("from_seq", 0),
        ("on_timer", coroutine),
        ("logic_version", "2"),
        ("logic_version", 0),
        ("reserves_replies", "yes"),
    ],
)
def test_an_invalid_service_is_refused(name, value):
    with pytest.raises(ConfigError, match=name):
        ServiceMachine(type("Invalid", (Echo,), {name: value})(), "s")


def test_a_service_that_has_run_is_not_stopped_by_another_users_of_the_same_name(tmp_path):
    log = ScriptedLog()
    log.publish("in", b"1")
    log.publish("other", session=log.log_on("alice", "service:s"))
    known, new = ServiceMachine(Echo(), "s", "alice"), ServiceMachine(Echo(), "s", "bob")
    for batch in log.batches(tmp_path):
        known.apply(*batch)
        new.apply(*batch)
    known.check_new(can_admit=False)
    with pytest.raises(ConfigError, match="has run as"):
        new.check_new(can_admit=False)


@pytest.mark.parametrize("lag", [1, 10, 200])
def test_each_changed_added_or_dropped_output_of_a_new_version_is_one_difference(lag, tmp_path, monkeypatch):
    monkeypatch.setattr("seriatim.services._journal_check.comparison.IN_FLIGHT_S", 0.01)
    log, inputs, outputs = ScriptedLog(), [], []
    for start in range(0, 200, lag):
        inputs += [log.publish("in", b"%d" % number) for number in range(start, start + lag)]
        outputs += [log.output(b"%d" % number) for number in range(start, start + lag)]
    journal = log.write(tmp_path / "journal")
    assert list(compare_outputs(ServiceMachine(Echo(), "s"), journal, b"")) == []
    changed = Echo({b"5": [b"five"], b"50": [b"50", b"more"], b"190": []})
    message = "a message on 'out':"
    assert list(compare_outputs(ServiceMachine(changed, "s"), journal, b"")) == [
        f"input at seq {inputs[5]}: sends {message} b'five' instead of {message} b'5' (seq {outputs[5]})",
        f"input at seq {inputs[50]}: adds {message} b'more'",
        f"output at seq {outputs[190]}: drops {message} b'190'",
    ]
    assert "check its name" in next(compare_outputs(ServiceMachine(Echo(), "typo"), journal, b""))


class SavedEcho(Echo):
    def snapshot(self):
        return b""

    def restore(self, data):
        pass


@pytest.mark.parametrize("sender", ["same version", "old version", "new version"])
def test_the_outputs_that_a_snapshot_has_not_seen_in_the_log_are_no_difference(sender, tmp_path, monkeypatch):
    def take_over(outputs):
        log.record(ServiceStarted(logic_version=2, seq=stop_seq, outputs=outputs, from_seq=1, holder=""))

    def differences(changes):
        (machine := ServiceMachine(type("Next", (SavedEcho,), {"logic_version": version})(changes), "s")).restore(saved)
        return list(compare_outputs(machine, journal, b"", stop_seq if version > 1 else 0, version))

    monkeypatch.setattr("seriatim.services._journal_check.comparison.IN_FLIGHT_S", 0.01)
    log, version = ScriptedLog(), 1 if sender == "same version" else 2
    log.record(ServiceStarted(logic_version=1, seq=0, outputs=0, from_seq=1, holder=""))
    stop_seq = log.publish("in", b"before")
    saved = run(SavedEcho(), log, tmp_path).snapshot()
    assert saved.pending.seqs == [stop_seq]
    if sender == "new version":
        take_over(outputs=0)
    log.output(b"before")
    if sender == "old version":
        take_over(outputs=1)
    log.publish("in", b"after")
    log.output(b"after")
    journal = log.write(tmp_path / "whole")
    assert differences({}) == []
    assert len(differences({b"after": [b"changed"]})) == 1


class Buyer(Service):
    topics = ("buy",)

    def on_message(self, message):
        if message.payload == b"slowly":
            self.repeat_timer("slice", 10**6)
        else:
            self.submit(NewOrder(message.seq, 1, Side.BUY, 1, self.logic_version))

    def on_timer(self, _):
        self.submit(NewOrder(self.now_ns, 1, Side.BUY, 1, 1))


@pytest.mark.parametrize(
    ("payload", "version", "prices", "is_refused"),
    [
        (b"", 1, [7] * 1_100 + [1] + [7] * 1_100, True),
        (b"", 2, [1], True),
        (b"slowly", 1, [1], True),
        (b"", 1, [7], False),
    ],
    ids=["one equal output", "a new version", "a repeating timer", "another service"],
)
def test_a_renamed_service_is_recognised(tmp_path, payload, version, prices, is_refused):
    log = ScriptedLog()
    for price in prices:
        log.output(b"", command=command_body(NewOrder(log.publish("buy", payload), 1, Side.BUY, 1, price)))
    log.service = log.log_on("", "service:renamed")
    log.probe(at_ns=10**9)
    machine = ServiceMachine(type("Renamed", (Buyer,), {"logic_version": version})(), "renamed")
    for batch in log.batches(tmp_path):
        machine.apply(*batch)
    with pytest.raises(ConfigError, match="service rename s renamed") if is_refused else nullcontext():
        machine.check_new(can_admit=True)


def test_a_repeating_timer_pauses_while_an_output_is_denied(tmp_path):
    log = ScriptedLog()
    log.service = log.log_on("desk", "service:s", Roles.PUBLISH)
    log.record(ServiceStarted(logic_version=1, seq=0, outputs=0, from_seq=1, holder=""))
    log.publish("buy", b"slowly")
    log.probe(at_ns=10**9)
    log.output(b"", command=command_body(NewOrder(OPEN_NS + 10**9, 1, Side.BUY, 1, 1)))
    for seconds in 2, 3, 4:
        log.probe(at_ns=seconds * 10**9)
    machine = ServiceMachine(Buyer(), "s", "desk")
    for batch in log.batches(tmp_path, 2):
        machine.apply(*batch)
    assert (machine.outputs.logged, len(machine.outputs)) == (0, 1)


@pytest.mark.parametrize("has_mark", [True, False], ids=["at a mark", "of a failed hand-over"])
def test_a_running_holder_stores_only_a_snapshot_at_which_all_copies_rebuilt_their_sets(tmp_path, has_mark):
    log = ScriptedLog()
    log.record(ServiceStarted(logic_version=1, seq=0, outputs=0, from_seq=1, holder=""))
    log.publish("unrelated")
    if has_mark:
        log.record(ServiceMark())
    machine, sent = ServiceMachine(Alarm(), "s"), []
    for batch in log.batches(tmp_path):
        machine.apply(*batch)
    machine.take_snapshot()
    machine.recorded.settled = machine.progress()
    sender = SimpleNamespace(is_waiting=False, send_records=lambda records: sent.extend(records) or len(records))
    writer = RecordWriter(machine, sender, Intervals(10**9, 10**9), [])
    for _ in range(2):
        writer.turn(0, log.time_ns)
    assert any(Publish.wrap(record).payload[2:4] == STATE for record in sent) == has_mark
