"""Services through upgrades, wrong standbys, failing inputs, retention and lost disks, under all faults of a seed.

    python -m tests.simulator.deployment_campaign FIRST_SEED END_SEED

A model checks the messages in the log. It uses no code of services.
"""

import math
import sys
from collections import Counter, defaultdict
from contextlib import suppress
from random import Random

from seriatim import Service
from seriatim._core.bus import Selection, encode
from seriatim.errors import Disconnected, LogLost, LogonRefused, ServiceDiverged
from seriatim.recorder.event_log import NO_EVENTS
from seriatim.recorder.follow.messages import select_items
from seriatim.schemas import ManageService, ServiceAction
from seriatim.services._execution.records import encode_record
from tests.simulator.service_campaign import MS, Pickled, main

POISON = b"poison"
ROUNDS = 8


class Account(Pickled):
    """Each version multiplies by its number. Its replies show the order of a set that has had deletions."""

    topics = ("add",)
    reserves_replies = True

    def __init__(self):
        self.total, self.recent, self.beats = 0, set(), 0

    def on_message(self, message):
        self.total += 1_000_000  # a failure leaves a wrong state
        amount = int(message.payload)
        self.total += amount * self.logic_version - 1_000_000
        self.recent ^= {8 * (amount + each) for each in range(6)}
        if amount:
            self.reply(message, b"%d %d %a" % (self.logic_version, self.total, list(self.recent)))
            self.repeat_timer("beat", 15 * MS)

    def on_timer(self, name):
        self.beats += 1
        self.publish(name, b"%d" % self.beats)
        if self.beats % 2:
            self.cancel_timer(name)


class Relay(Service):
    """It has no snapshot. Each version publishes an input as often as its number says."""

    topics = ("add",)

    def on_message(self, message):
        for _ in range(self.logic_version):
            self.publish("relayed", b"%d %d" % (message.seq, self.logic_version))


def version_of(service_class, version):
    return type(service_class.__name__, (service_class,), {"logic_version": version})


class Operator:
    """Sends inputs, and makes one change between them."""

    def __init__(self, venue):
        self.venue, self.random, self.counts = venue, Random(venue.seed), Counter()
        self.losses = (LogLost, LogonRefused, Disconnected) if venue.simulation.durability == "relaxed" else ()
        self.account = venue.service(Account, replicas=self.random.choice((1, 2, 3)))
        self.services = {Account: self.account, Relay: venue.service(Relay, replicas=self.random.choice((1, 2)))}
        self.wrong, self._client = [], None

    def send(self, command):
        with suppress(*self.losses):
            client, self._client = self._client or self.venue.client(), None
            client.submit(command)
            self._client = client

    def traffic(self):
        self.send(encode("add", b"%d" % self.random.randrange(4), 0, 0))
        self.venue.run(self.random.randrange(700))

    def entry(self, service=None):
        self.venue._log.refresh()
        return self.venue._log.service((service or self.account).name)

    def until(self, condition, what):
        """Faults and traffic go on at first."""
        for attempt in range(400):
            if condition():
                return
            if attempt < 6:
                self.traffic()
            else:
                self.venue.run(300, faults=False)
        raise AssertionError(what)

    def restart_exited(self, service, count):
        """As a supervisor does, with the code that is installed by then."""
        version = max(service._versions)
        for _ in range(count - sum(copy.version == version for copy in self.running(service))):
            service._add_copy(service._versions[version])

    def running(self, service):
        return [copy for copy in service._copies if not copy.has_exited and copy not in self.wrong]

    def upgrade(self):
        service_class, service = self.random.choice(list(self.services.items()))
        version = max(service._versions) + 1
        service.deploy(version_of(service_class, version))

        def has_taken_over():
            self.restart_exited(service, 1)
            for copy in self.running(service):
                copy.may_fail |= copy.version == version  # faults may delay the old version beyond its timeout
            return self.entry(service).version == version

        self.until(has_taken_over, "the new version did not take over")
        errors = [copy.error for copy in service._copies if copy.version == version and copy.error]
        assert all("cannot take over" in str(error) for error in errors), errors
        self.counts["upgrades that were repeated"] += len(errors)
        for copy in self.running(service):
            copy.may_fail = False

    def wrong_standby(self):
        """It starts from an older state, and disagrees about an input that is settled."""
        entry, end_seq = self.entry(), self.venue._log.last_seq
        for _ in range(3):
            self.send(encode("add", b"0", 0, 0))
            self.venue.run(200)
        seq = next((seq for seq, payload in self.inputs() if seq > end_seq and payload == b"0"), 0)

        def is_settled():
            if self.entry().settled_seq >= seq:
                return True
            self.restart_exited(self.account, 1)  # a copy that lags may exit at a failure that is already skipped
            return False

        self.until(is_settled, "an input was not settled")

        class Wrong(self.account._versions[max(self.account._versions)]):
            def on_message(self, message):
                super().on_message(message)
                if message.seq == seq:
                    self.publish("alarm", b"")

        copy = self.account._add_copy(Wrong)
        copy.may_fail, copy.old_entry = True, entry
        self.wrong.append(copy)
        self.until(lambda: copy.has_exited or (copy._runner and copy._runner.sync_probe), "the wrong standby hangs")
        self.counts["wrong standbys that stopped"] += isinstance(copy.error, ServiceDiverged)
        copy.exit("is stopped")

    def replace_all_hosts(self):
        for copy in self.running(self.account):
            copy._snapshots.clear()
            copy.kill(self.venue.now_ns + self.random.randrange(40 * MS))
            self.counts["lost disks"] += 1

    def restart_one(self):
        service = self.random.choice(list(self.services.values()))
        self.random.choice(self.running(service)).stop()
        service._add_copy(service._versions[max(service._versions)])

    def skip_poison(self):
        skipped = len(self.entry().skips)
        for copy in self.running(self.account):
            copy.may_fail = True
        self.send(encode("add", POISON, 0, 0))

        def is_skipped():
            entry = self.entry()
            if entry.failure:
                (seq, callback), _ = entry.failure
                fields = {"user": "", "name": "Account", "new_name": "", "logic_version": 0}
                self.send(encode_record(ManageService(action=ServiceAction.SKIP, seq=seq, callback=callback, **fields)))
            self.restart_exited(self.account, 1)
            for copy in self.running(self.account):
                copy.may_fail = True
            return len(entry.skips) > skipped

        self.until(is_skipped, "the input was not skipped")

    def inputs(self):
        return [(each.seq, each.payload) for each in messages(self.venue, "add")]


def messages(venue, *topics):
    log = venue._log
    log.refresh()
    batch = log.read(0, len(log))[0] if len(log) else NO_EVENTS
    return select_items(batch, Selection(list(topics) or None, 0), events=False)


def exercise(venue) -> Counter[str]:
    operator = Operator(venue)
    changes = [operator.upgrade, operator.wrong_standby, operator.replace_all_hosts, operator.restart_one]
    for _ in range(ROUNDS):
        operator.traffic()
        for service in operator.services.values():
            operator.restart_exited(service, 1)
        change = operator.random.choice(changes * 2 + [operator.skip_poison] * (not operator.losses))
        change()
        operator.counts[change.__name__] += 1
    for service in operator.services.values():
        operator.restart_exited(service, 1)
    operator.traffic()
    venue.check()
    errors = [it.error for each in operator.services.values() for it in each._copies if it not in operator.wrong]
    assert not any(isinstance(error, ServiceDiverged) for error in errors), "a healthy copy has stopped"
    check_messages(messages(venue))
    counts = operator.counts + Counter(seeds=1, faults=len(venue.injected_faults))
    return sum((Counter(service.counts) for service in operator.services.values()), counts)


def check_messages(log):
    """Each input has its outputs once, from one version, and no version handles an input after a later one has."""
    inputs = [each for each in log if each.topic == "add" and not each.reply_to]
    replies, relayed = defaultdict(list), defaultdict(list)
    for each in log:
        assert each.topic != "alarm"
        if each.reply_to:
            replies[each.reply_to].append([int(word) for word in each.payload.split()[:2]])
        elif each.topic == "relayed":
            seq, version = map(int, each.payload.split())
            relayed[seq].append(version)
    total, last_version, last_relay = 0, 1, 1
    for each in inputs:
        relay = min(relayed[each.seq], default=math.inf)
        assert last_relay <= relay == len(relayed[each.seq]) == max(relayed[each.seq]), (each, relayed[each.seq])
        last_relay = relay
        if each.payload in (POISON, b"0"):
            assert not replies[each.seq], each
            continue
        assert len(replies[each.seq]) == 1, (each, replies[each.seq])
        ((version, replied),) = replies[each.seq]
        total += version * int(each.payload)
        assert (replied, version >= last_version) == (total, True), each
        last_version = version
    beats = [int(each.payload) for each in log if each.topic == "beat"]
    assert beats == list(range(1, len(beats) + 1))


if __name__ == "__main__":
    sys.exit(main(*map(int, sys.argv[1:]), "deployment_campaign"))
