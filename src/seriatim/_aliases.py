"""Import paths and names that earlier releases offered. Each behaves like its current name."""

import sys
from functools import partial, wraps
from importlib import import_module
from importlib.machinery import ModuleSpec
from importlib.util import find_spec
from operator import attrgetter
from types import CodeType, FunctionType, ModuleType
from typing import Any, TypeVar

T = TypeVar("T")

_COMMANDS = (
    *("admin", "book", "cluster", "codecs", "doctor", "driver", "fix", "gateway", "journal", "keygen", "marketdata"),
    *("metrics", "node", "publish", "recorder", "sink", "subscribe", "top", "trades", "up"),
)
MODULES = {
    "seriatim.admin": "seriatim.client._admin",
    "seriatim.carried": "seriatim._transport.grpc_framing",
    "seriatim.counts": "seriatim.metrics.counters",
    "seriatim.journal.event_log": "seriatim.recorder.event_log",
    "seriatim.journal.segment": "seriatim.journal.storage.segment",
    "seriatim.link": "seriatim.client._link",
    "seriatim.sequencer.follow": "seriatim.recorder.follow",
    "seriatim.sequencer.recorder.lag": "seriatim.sequencer.service.lag",
    "seriatim.sequencer.recorder": "seriatim.recorder",
    "seriatim.session_history": "seriatim.client.history",
    "seriatim.tools.service": "seriatim.tools.commands.service.run",
    **{f"seriatim.tools.{name}": f"seriatim.tools.commands.{name}" for name in _COMMANDS},
    "seriatim.trust": "seriatim.auth.keys",
    "seriatim.users": "seriatim.auth.users",
}
"""Former import path to current import path. The first match counts, so a module precedes its package."""

NAMES = {
    "seriatim.auth.keys": {"bare_key": "strip_key", "one_key": "resolve_key"},
    "seriatim.auth.users": {"OWNED_SINCE": "ASSIGNMENTS_LOGIC_VERSION"},
    "seriatim.engine.state.limits": {"ORDERS_RESERVED": "OPERATOR_RESERVE_DIVISOR"},
    "seriatim.journal": {"HistoryGone": "HistoryTruncated", "NotThisEventLog": "EventLogMismatch"},
    "seriatim.recorder.event_log": {"Told": "SessionEventBatch"},
    "seriatim.recorder.follow": {"COMMAND_PLACE": "COMMAND_ROW", "Follow": "Follower"},
    "seriatim.errors": {"OrderLost": "LogLost", "OrderRewound": "LogRewound"},
    "seriatim.marketdata": {"Market": "MarketReplica", "Standing": "ReceiverState"},
    "seriatim.simulator": {"Outcome": "RunResult", "PromiseBroken": "InvariantViolation"},
}
"""By current import path: former name to current name. Each of these modules ends with `add_aliases(globals())`."""

MEMBERS = {
    "seriatim.engine.reference.engine.ReferenceEngine": {"tell": "emit"},
    "seriatim.gateways.fix.message.Message": {"is_sent_again": "is_poss_dup", "whole": "unsigned"},
    "seriatim.journal.maintenance.verification.Report": {"whole": "is_intact"},
    "seriatim.journal.writer.JournalWriter": {"check_place": "check_location"},
    "seriatim.marketdata.base_receiver.BaseReceiver": {"asked": "requests_sent", "standing": "feed_state"},
    "seriatim.marketdata.books.Books": {
        "go_in_steps": "enable_stepping",
        "heard": "received_counts",
        "standing": "feed_state",
    },
    "seriatim.marketdata.public_log.PublicLog": {"who": "service_name"},
    "seriatim.marketdata.publisher.Publisher": {"what": "log_name", "who": "service_name"},
    "seriatim.marketdata.replica.MarketReplica": {"place_of": "index_of", "tell": "apply_with_packets"},
    "seriatim.recorder.builder.log_builder.LogBuilder": {"rest_s": "read_pause_s", "turn": "do_work"},
    "seriatim.recorder.event_log.reader.EventLog": {
        "holding": "record_of_command",
        "told": "session_events",
        "who": "service_name",
    },
    "seriatim.recorder.event_log.writer.EventLogWriter": {"check_place": "check_location"},
    "seriatim.recorder.recorder.Recorder": {"what": "log_name", "who": "service_name"},
}
"""By class: former member name to current name. Each of these classes is decorated `with_member_aliases`."""

PICKLED_MODULES = {
    "seriatim.journal": [f"seriatim.journal.{name}" for name in ("block", "meta", "position", "verify")],
    "seriatim.recorder.event_log": ["seriatim.journal.event_log.examine", "seriatim.journal.event_log.told"],
    "seriatim.recorder.follow": ["seriatim.sequencer.follow.following"],
    "seriatim.marketdata": ["seriatim.marketdata.market"],
}
"""By public package: the former internal modules that defined its classes, to which stored pickles refer."""


def add_aliases(namespace: dict[str, Any]) -> None:
    """Add a module's former names to its namespace and `__all__`, and make its former submodules attributes."""
    path = namespace["__name__"]
    names = NAMES.get(path, {})
    namespace.update({former: namespace[current] for former, current in names.items()})
    if "__all__" in namespace:
        namespace["__all__"] = [*namespace["__all__"], *names]
    if any(former.startswith(f"{path}.") for former in MODULES):
        namespace["__getattr__"] = partial(former_submodule, path)
    # A pickle refers to the module that defined a class, not to the package that exports it.
    for former, current in names.items():
        if isinstance(renamed := namespace[current], type):
            setattr(sys.modules[renamed.__module__], former, renamed)
    # Not left to `AliasImporter`: importing `journal.verify` would replace the function of that name with a module.
    sys.modules.update(dict.fromkeys(PICKLED_MODULES.get(path, ()), sys.modules[path]))


def former_submodule(package: str, name: str) -> ModuleType:
    """Import the module that was once `package.name`. Raises AttributeError if there was none."""
    if (current := MODULES.get(f"{package}.{name}")) is None:
        raise AttributeError(f"module {package!r} has no attribute {name!r}")
    return import_module(current)


def with_member_aliases(cls: type[T]) -> type[T]:
    """Add the former names of its members to a class.

    Each member moves to its former name, and the current name forwards to that. Seriatim uses only the current name,
    and so reaches an override or a patch of either.
    """
    for former, current in MEMBERS[f"{cls.__module__}.{cls.__name__}"].items():
        member = vars(cls)[current]
        setattr(cls, former, member)
        setattr(cls, current, _forwarder(member, former))
    return cls


def _forwarder(member: object, target: str) -> object:
    """Return a member of the same kind (property, method or class attribute) that forwards to the name `target`."""
    if isinstance(member, property):
        return property(attrgetter(target), doc=member.__doc__)
    if isinstance(member, FunctionType):
        return wraps(member)(lambda self, /, *args, **kwargs: getattr(self, target)(*args, **kwargs))
    return ForwardedAttribute(target)


class ForwardedAttribute:
    """A descriptor that returns another attribute of the same instance or class."""

    def __init__(self, target: str) -> None:
        self._target = target

    def __get__(self, instance: object, owner: type | None = None) -> Any:
        return getattr(owner if instance is None else instance, self._target)


class AliasImporter:
    """Finder and loader that resolves the former paths in `MODULES`, and their submodules.

    It must come first in `sys.meta_path`, or another finder loads a second copy of a moved package's submodule.
    """

    def find_spec(self, name: str, *_: object) -> ModuleSpec | None:
        for former, current in MODULES.items():
            if name == former or name.startswith(f"{former}."):
                if (target := find_spec(current + name.removeprefix(former))) is None:
                    return None
                spec = ModuleSpec(name, self, origin=target.origin, loader_state=target.name)  # type: ignore[arg-type]
                spec.submodule_search_locations = target.submodule_search_locations
                return spec
        return None

    def get_code(self, name: str) -> CodeType | None:
        """Return the code that `python -m` runs for a former path."""
        target = self.find_spec(name).loader_state  # type: ignore[union-attr]
        return find_spec(target).loader.get_code(target)  # type: ignore[union-attr]

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        # Another thread may get this placeholder from `sys.modules` before `exec_module` replaces it.
        placeholder = ModuleType(spec.name)
        vars(placeholder)["__getattr__"] = partial(getattr, import_module(spec.loader_state))
        return placeholder

    def exec_module(self, module: ModuleType) -> None:
        # The import system returns whatever `sys.modules` holds once this has run.
        assert module.__spec__ is not None
        sys.modules[module.__spec__.name] = sys.modules[module.__spec__.loader_state]
