"""`SimulatedVenue.service`, used as a service's test would use it."""

import logging
import os
from bisect import bisect
from datetime import UTC, datetime
from time import time

import pytest

from seriatim import Service
from seriatim.engine import Accepted, NewOrder, Rejected, RiskScope, SetKillSwitch, SetLimits, Side
from seriatim.errors import ConfigError, NoAnswer, ServiceDiverged, ServiceFailed
from seriatim.simulator import SimulatedVenue
from seriatim.simulator._log import SimulatedLog
from tests.simulator.service_campaign import MS, Pickled

HOUR_NS = 3_600_000 * MS


class Tally(Pickled):
    topics = ("add",)
    total = 0

    def on_message(self, message):
        self.total += int(message.payload)
        self.reply(message, b"%d" % self.total)


class Metronome(Pickled):
    topics = ("start",)

    def on_message(self, message):
        self.period_ns = int(message.payload)
        self.set_timer("beat", self.now_ns + self.period_ns)

    def on_timer(self, name):
        self.publish(name, b"%d" % self.now_ns)
        self.set_timer(name, self.now_ns + self.period_ns)


@pytest.fixture
def calm():
    with SimulatedVenue(faults=()) as venue:
        yield venue


@pytest.mark.seriatim(seeds=2, nodes=3, clients=1)
def test_each_request_gets_its_reply_despite_faults(simulated_venue):
    tally, client = simulated_venue.service(Tally), simulated_venue.client()
    replies = [client.request("add", b"1", key=str(index)) for index in range(5)]
    assert [int(reply.payload) for reply in replies] == [1, 2, 3, 4, 5]
    assert client.request("add", b"1", key="2") == replies[2]
    simulated_venue.check()
    assert tally.state.total == tally.counts["outputs"] == 5


class Burst(Pickled):
    """Publishes numbers with an order among them, and notes what the log shows of them."""

    topics = ("burst", "out")

    def __init__(self):
        self.session, self.seen = None, []

    def on_message(self, message):
        if message.topic == "out":
            self.session = message.session
            self.seen.append(int(message.payload))
            return
        for number in map(int, message.payload.split()):
            if number == 20:
                self.submit(NewOrder(number, 1, Side.BUY, 1, 1))
            else:
                self.publish("out", b"%d" % number)

    def on_event(self, item):
        if isinstance(item.event, Accepted | Rejected) and item.event.session == self.session:
            self.seen.append(item.event.cl_ord_id)


@pytest.mark.seriatim(seeds=2, nodes=3, clients=1)
def test_a_limited_service_keeps_its_outputs_and_their_order(simulated_venue):
    venue = simulated_venue
    burst, client = venue.service(Burst), venue.client()
    client.publish("burst", b"0")
    venue.run_until(lambda: burst.state.seen, "the first output is missing")
    session = burst.state.session
    client.call(SetLimits(RiskScope.SESSION, session, rate_interval_ns=20 * MS, messages_max=3))
    client.publish("burst", " ".join(map(str, range(1, 30))).encode())
    venue.advance(0.1)
    assert len(burst.state.seen) < 25
    venue.check()
    assert burst.state.seen == list(range(30))


def test_a_kill_switch_rejects_the_outputs_that_wait_for_a_rate_limit(calm):
    burst, client = calm.service(Burst), calm.client()
    client.publish("burst", b"0")
    calm.run_until(lambda: burst.state.seen, "the first output is missing")
    session = burst.state.session
    client.call(SetLimits(RiskScope.SESSION, session, rate_interval_ns=HOUR_NS, messages_max=1))
    client.publish("burst", b"1 2 20")
    calm.advance(0.05)
    assert burst.state.seen == [0, 1]
    client.call(SetKillSwitch(RiskScope.SESSION, session, engaged=True))
    calm.check()
    assert burst.state.seen == [0, 1, 0, 20]  # the rejects of the message and of the order


def test_a_copy_that_counts_more_outputs_than_the_log_has_stops():
    with SimulatedVenue(faults=()) as venue:
        tally, client = venue.service(Tally, replicas=1), venue.client()
        client.request("add", b"1")
        venue.advance(0.01)
        (copy,) = tally._copies
        snapshot = copy._runner.machine.snapshot()
        tally.kill()
        copy._snapshots = [snapshot._replace(logged=2)]
        with pytest.raises(ServiceDiverged, match="counts 2 outputs"):
            venue.check()


def test_services_run_while_a_client_waits_and_only_named_faults_hit_them(calm):
    tally, client = calm.service(Tally), calm.client()
    client.publish("add", b"1")
    assert not client.wait(0.3)
    assert tally.counts == {"outputs": 1, "takeovers": 0, "restores": 0}
    assert not calm.injected_faults


def test_the_faults_of_services_can_be_selected():
    def injected(only_faults):
        with SimulatedVenue(faults=("service-hang",), only_faults=only_faults) as venue:
            venue.service(Tally)
            venue.run(8_000)
            assert any("fault 2   service-hang, Tally" in line for line in venue.timeline())
            return venue.injected_faults

    assert len(injected(None)) > 2
    assert injected([2]) == {2: "service-hang"}


@pytest.mark.parametrize("fault", ["kill", "pause"])
def test_a_standby_takes_over(calm, fault):
    tally, client = calm.service(Tally), calm.client()
    client.request("add", b"1")
    getattr(tally, fault)()
    assert client.request("add", b"1").payload == b"2"
    assert tally.counts["takeovers"] == 1
    timeline = "\n".join(calm.timeline())
    for text in (f"the test  {fault}s Tally", "Tally 1   is active", "Tally 2   is active", "client 1  sends"):
        assert text in timeline
    getattr(tally, fault)()
    with pytest.raises(NoAnswer, match="has no reply after"):
        client.request("add", b"1")
    with pytest.raises(ConfigError, match="all copies"):
        tally.kill()
    calm.check()
    assert tally.counts["outputs"] == 3


def test_copies_that_read_late_soon_stop_displacing_each_other(calm, monkeypatch):
    def visible_commands(log):
        return bisect(log.positions, calm.now_ns - 60 * MS, key=lambda position: position.time_ns)

    monkeypatch.setattr(SimulatedLog, "__len__", visible_commands)
    tally = calm.service(Tally, replicas=4)
    for copy, start_ms in zip(tally._copies, (1, 25, 50, 75), strict=True):
        copy.hang(calm.now_ns + start_ms * MS)
    calm.client().publish("add", b"1")
    calm.advance(0.49)  # without a backoff it takes 1.6 s
    assert tally.counts["outputs"] == 1


@pytest.mark.parametrize("faults", [(), None])
@pytest.mark.parametrize("nodes", [1, 3])
def test_hours_are_skipped_from_timer_to_timer(nodes, faults):
    with SimulatedVenue(1, nodes=nodes, faults=faults) as venue:
        venue.service(Metronome)
        venue.client().publish("start", b"%d" % HOUR_NS)
        venue.advance(5.5 * 3_600)
        venue.check()
        delays_ns = [beat.time_ns - int(beat.payload) for beat in venue.subscribe("beat").receive_many()]
        assert len(delays_ns) == 5
        assert 0 <= min(delays_ns) <= max(delays_ns) < (100 * MS if faults == () else 120_000 * MS)


def test_a_timer_that_became_due_during_a_hang_fires_at_once(calm):
    metronome = calm.service(Metronome, replicas=1)
    metronome.pause()
    calm.client().publish("start", b"%d" % HOUR_NS)
    calm.advance(3_601)
    calm.check()
    assert metronome.counts["outputs"] == 1


def test_a_service_that_is_never_idle_can_be_checked(calm):
    metronome = calm.service(Metronome, replicas=1)
    calm.client().publish("start", b"%d" % (MS // 2))
    calm.check()
    assert metronome.counts["outputs"] > 100


def test_a_service_may_begin_at_a_later_seq(calm):
    class Late(Tally):
        from_seq = 30

    late, client = calm.service(Late), calm.client()
    seqs = [client.publish("add", b"1") for _ in range(30)]
    calm.check()
    assert late.counts["outputs"] == sum(seq >= 30 for seq in seqs) > 0


def test_an_exception_stops_only_its_service_and_names_the_input(calm):
    calm.service(Tally)
    client = calm.client()
    with pytest.raises(ServiceFailed, match=r"service Tally raised ValueError.* on 'add' at seq") as raised:
        client.request("add", b"one")
    assert raised.value.seq == next(calm.subscribe("add")).seq
    client.publish("add", b"1")
    with pytest.raises(ServiceFailed, match="ValueError"):
        calm.check()


class Seconds(Tally):
    def on_message(self, message):
        self.reply(message, b"%d" % time())


class Year(Tally):
    def on_message(self, message):
        self.reply(message, b"%d" % datetime.now(UTC).year)


class Dice(Tally):
    def on_message(self, message):
        self.reply(message, os.urandom(8))


class Forgetful(Tally):
    def snapshot(self):
        return b""

    def restore(self, data):
        pass


@pytest.mark.parametrize("replicas", [1, 2])
@pytest.mark.parametrize(
    ("service", "text", "guilty"),
    [
        (Seconds, r"service Seconds reads the wall clock in on_message.*\.py:\d+ calls time", 0),
        (Year, "service Year reads the wall clock", 0),
        (Dice, "service Dice depends on more than the log", 0),
        (Forgetful, "snapshot of service Forgetful is incomplete.*b'1', instead of .*b'2'", 1),
    ],
)
def test_a_bug_of_a_service_is_blamed_on_it(calm, replicas, service, text, guilty):
    client = calm.client()
    seqs = [client.publish("add", b"1") for _ in range(2)]
    calm.service(service, replicas=replicas)
    with pytest.raises(ServiceDiverged, match=text) as raised:
        calm.check()
    assert raised.value.seq == seqs[guilty]
    assert f"at seq {seqs[guilty]}" in str(raised.value)


def test_a_service_may_log_and_needs_no_snapshot(calm):
    class Talkative(Service):
        topics = ("a",)

        def on_message(self, message):
            logging.getLogger(__name__).warning("a record has the wall clock's time")
            self.publish("b", message.payload)

    talkative = calm.service(Talkative)
    calm.client().publish("a", b"")
    calm.check()
    assert talkative.counts["outputs"] == 1


def test_invalid_arguments_are_refused(calm):
    calm.service(Tally)
    shared = Tally()
    for call, text in [
        (lambda: calm.service(Tally), "another name"),
        (lambda: calm.service(shared), "its own instance"),
        (lambda: calm.service(lambda: shared), "its own instance"),
        (lambda: calm.service(dict), "not a subclass"),
        (lambda: calm.service(Metronome, replicas=0), "replicas is 0"),
        (lambda: calm.advance(-1), "seconds is -1"),
    ]:
        with pytest.raises(ConfigError, match=text):
            call()
