"""The real back end: three `seriatim up`. Access is read from the log, and confirmed by logons on every host."""

import json
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import Self
from unittest.mock import patch

from seriatim import Client
from seriatim._reload.apply import venue_processes
from seriatim._reload.toml_edit import with_table
from seriatim.auth._api_keys import hash_of
from seriatim.cluster.access import open_cluster
from seriatim.cluster.admin.credentials import open_delivery
from seriatim.cluster.settings.store import SettingsStore
from seriatim.cluster.settings.table import Settings
from seriatim.config import ClientConfig
from seriatim.errors import ConfigError, Disconnected, LogonRefused, NoAnswer
from seriatim.gateways.fix.client import FixClient
from seriatim.venue.settings.venue_log import ClusterLog
from tests.cluster.hosts import Host, Hosts
from tests.cluster.hosts import request as http
from tests.cluster.settings_model import translation
from tests.cluster.settings_model.memory import Report, listing_command
from tests.cluster.settings_model.oracle import DONE, REFUSED, UNKNOWN, Access, Violation
from tests.cluster.settings_model.scenario import (
    CREDENTIALS,
    HOSTS,
    RIGHT,
    SECRET,
    Fact,
    Facts,
    Request,
    Scenario,
    Step,
    kind_of,
    names_in,
    select,
    values,
)
from tests.cluster.settings_model.translation import GATEWAY_KINDS, gateway_facts, own_name, secret_of, secret_text
from tests.command_line import run_main
from tests.waiting import TIMEOUT_S, wait_for

POINT_S = 0.006
"""The delay of a crash or a rival for each point, so that the points span a reload."""
MAKER_KEY = "the-key-that-places-orders"


class RealCluster:
    """One cluster for all seeds. `begin` gives it the next scenario."""

    def __init__(self, hosts: Hosts) -> None:
        self._hosts, self._tried, self._names = hosts, dict[str, set[str]](), list[str]()
        self._accepted = dict.fromkeys(HOSTS, frozenset[Fact]())
        self._confirmed: dict[tuple[int, str], Facts] = {}
        for host in HOSTS:
            (hosts.join if host else hosts.create)(start=False)
            self._write(host, frozenset())
            hosts.all[host].start()
        hosts.await_voters(len(HOSTS))
        access = open_cluster(str(hosts.all[0].file), None)
        self._log = ClusterLog(self._operator, lambda: self._any.folder / "journal", lambda: access)

    def begin(self, scenario: Scenario) -> Self:
        self._names = scenario.names
        for host in HOSTS:
            self._write(host, scenario.base)
        # An earlier seed may have left conflicts in the options.
        for action, host in (("reload", 0), ("apply", 0), *(("reload", each) for each in HOSTS)):
            assert self._execute(Request(action, host, scenario.base)) == DONE
        return self

    def position(self) -> object:
        return self._settings().revision, self._log.call("lease listing", holder="", keeps=False)["listing seq"]

    def access(self) -> Access:
        listed, settings = self._log.listing().listed, self._settings()
        node = frozenset(translation.node_facts(settings, listed, self._names))

        def at(file: Facts) -> Facts:
            served = (each for kind in GATEWAY_KINDS for each in gateway_facts(settings, kind, file))
            return node.union(each for each in served if each.name in self._names)

        access = Access(at(frozenset()), {host: at(file) for host, file in self._accepted.items()})
        for host, facts in access.hosts.items():
            for name in (each for each in self._names if kind_of(each) in CREDENTIALS):
                if self._confirmed.get((host, name)) != (table := select(facts, name)):
                    self._confirm(self._hosts.all[host], name, table)
                    self._confirmed[host, name] = table
        return access

    def reported(self, host: int, _file: Facts) -> set[str]:
        """The differences that a host has for `cluster status`, and the unlisted ones that exceed a status."""
        machine = self._hosts.all[host]
        status = _differences(machine)
        found = status["differences"]
        if sum(status["counts"].values()) > len(found):
            diff = json.loads(machine.run("admin", "settings", "diff", machine.folder / "venue.toml", "--json"))
            found += (each for each in diff["differences"] if each["state"] == "unlisted")
        return {each["name"] for each in found}.intersection(self._names)

    def run(self, step: Step, report: Report) -> None:
        request, rival, results = step.request, step.rival, dict[Request, str]()
        # A command on the listing takes no lease, so in a race the last writer wins.
        races = rival and rival.action != "set" and not step.fault and request.action == "reload"
        for each in (request, rival):
            if each and not each.name:
                self._write(each.host, each.facts)
        if rival and not races:
            report({rival: self._execute(rival)})
        if not (races or step.fault):
            report({request: self._execute(request)})
            return
        with ThreadPoolExecutor(1) as pool:
            running = pool.submit(self._execute, request)
            if step.fault:
                time.sleep(step.fault_point * POINT_S)
                self._hosts.all[request.host].kill()
            else:
                time.sleep(step.rival_point * POINT_S / 4)
                results[rival] = self._execute(rival)
            results[request] = running.result()
        if step.fault:
            del self._accepted[request.host]
            self._confirmed.clear()
            wait_for(self._has_leader)
        report(results)

    @property
    def _any(self) -> Host:
        return self._hosts.all[min(self._accepted)]

    def _operator(self) -> ClientConfig:
        return self._any.client_config()

    def _has_leader(self) -> bool:
        with suppress(NoAnswer):
            return bool(self._log.listing())
        return False

    def _settings(self) -> Settings:
        """The settings, once all running hosts have them."""
        stores = [SettingsStore(self._hosts.all[host].folder / "journal") for host in self._accepted]
        wait_for(lambda: len({store.read().revision for store in stores}) == 1)
        return stores[0].read()

    def _execute(self, request: Request) -> str:
        host = self._hosts.all[request.host]
        if request.name:
            return self._command(host, request)
        if request.action == "edit":
            return DONE
        if request.action == "apply":  # a copy, because the reload that follows is a request of its own
            (copy := host.folder / "copy.toml").write_text((host.folder / "venue.toml").read_text())
            return _admin(host, "settings", "apply", copy)
        if request.action == "start":
            if host.is_running:
                host.stop()
            host.start()
            _differences(host)  # it compares only after it has applied its file
        if (result := DONE if request.action == "start" else self._reload(host)) == DONE:
            self._accepted[request.host] = request.facts
        return result

    def _reload(self, host: Host) -> str:
        try:
            _up(host).request("reload", TIMEOUT_S)
        except ConfigError:
            return REFUSED
        except (NoAnswer, StopIteration):
            return UNKNOWN
        return DONE

    def _command(self, host: Host, request: Request) -> str:
        name = request.name
        if request.action == "order":
            host.run("admin", "funds", "deposit", "key:maker", 1, "BTC")
            order = {"instrument": own_name(name), "side": "sell", "quantity": 1, "price": "10"}
            wait_for(lambda: http(host.ports["http"], "/orders", MAKER_KEY, order)[0] == 201)
        elif request.action == "set":
            self._log.send({name: [listing_command(request, self._log.listing().listed)]})
        else:  # only the commit, because `seriatim admin` then also rewrites the key files of the scenario
            try:
                open_delivery(str(host.file), None, change := translation.change_of(request)).commit(change)
            except ConfigError:
                return REFUSED
        return DONE

    def _key_file(self, secret: str) -> str:
        if not (path := Path(self._hosts.folder, f"{secret}.key")).exists():
            path.touch(0o600)
            path.write_text(secret)
        return str(path)

    def _write(self, host: int, file: Facts) -> None:
        tables = {"node": translation.options_in(file), "user": {}, "http/key/maker": {"hash": hash_of(MAKER_KEY)}}
        for name in sorted(names_in(file)):
            kind, own, secret, rights = kind_of(name), own_name(name), secret_of(file, name), values(file, name, RIGHT)
            fields = {each.field: each.value for each in select(file, name)} | {"maker-fee": "0%"}
            if kind == "user":
                tables[name] = {"key-file": self._key_file(secret), "roles": rights}
            elif kind == "api-key":
                tables[f"http/key/{own}"] = {"hash": hash_of(secret), "scopes": rights}
            elif kind == "fix-client":
                tables[f"fix/client/{own}"] = {"password": secret, "disabled": not rights}
            elif kind == "fees":
                tables[f"user/{own}"] = {
                    "key-file": self._key_file(f"{own}-only-pays-fees"),
                    "roles": ["trade"],
                } | fields
            elif kind == "instrument":
                tables[name] = translation.INSTRUMENT | fields
        text = ""
        for path, table in (tables | translation.ASSETS).items():
            text = with_table(text, path.split("/"), table)
        (draft := self._hosts.all[host].folder / "draft.toml").write_text(text)
        draft.chmod(0o600)
        draft.replace(draft.with_name("venue.toml"))

    def _confirm(self, host: Host, name: str, table: Facts) -> None:
        """Try every secret that an entry has or has had."""
        valid, rights = values(table, name, SECRET), values(table, name, RIGHT)
        self._tried.setdefault(name, set()).update(valid)
        for secret in self._tried[name]:
            expected, deadline = rights if secret in valid else [], time.monotonic() + TIMEOUT_S
            while (found := _rights(host, name, secret_text(name, secret), rights)) != expected:
                if time.monotonic() > deadline:
                    raise Violation(f"{name} has {found} with {secret} on {host.folder.name}; the log says {expected}")
                time.sleep(0.2)


def _up(host: Host):
    return next(each for each in venue_processes(host.aeron_dir) if each.kind == "up")


def _differences(host: Host) -> dict:
    return wait_for(lambda: (report := _up(host).request("differences"))["is_current"] and report)


def _admin(host: Host, *arguments: object) -> str:
    with patch.dict("os.environ", AERON_DIR=host.aeron_dir):
        result = run_main("admin", *arguments, "--cluster", host.file)
    assert result.returncode in (0, 1), result.stderr
    return REFUSED if result.returncode and not result.stdout else DONE


def _rights(host: Host, name: str, secret: str, roles: list[str]) -> list[str]:
    """The rights that a secret gets. A user's logon does not show its `roles`."""
    own = own_name(name)
    if kind_of(name) == "api-key":
        status, key = http(host.ports["http"], "/key", secret)
        scopes = key["scopes"] if status == 200 and key["name"] == own else []
        return sorted({*scopes, *(["read"] if "trade" in scopes else ())})
    with suppress(LogonRefused, Disconnected):
        if kind_of(name) == "user":
            with Client(host.client_config(user=own, key=secret.encode())):
                return roles or ["a logon"]
        with FixClient(
            "127.0.0.1", host.ports["fix"], sender=own, target="SERIATIM", password=secret, timeout_s=TIMEOUT_S
        ):
            return ["enabled"]
    return []
