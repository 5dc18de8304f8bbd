"""Channel URIs, built from typed parameters and validated before Aeron sees them."""

import difflib
import ipaddress
from collections.abc import Mapping
from types import MappingProxyType
from typing import Self, TypedDict, Unpack

from seriatim.aeron.channel_values import PARAMETER_TYPES, check_address, invalid_value
from seriatim.aeron.errors import ConfigurationError

_SPY = "aeron-spy:"
_AERON = "aeron:"
_URI_BYTES_MAX = 4095


class Options(TypedDict, total=False):
    """Channel parameters other than addresses. Names end in their unit; :data:`URI_KEYS` maps them to Aeron's."""

    interface: str
    control_mode: str
    ttl: int
    mtu_bytes: int
    term_length_bytes: int
    initial_term_id: int
    term_id: int
    term_offset: int
    session_id: int | str
    linger_ns: int
    alias: str
    tags: tuple[int, ...]
    eos: bool
    sparse: bool
    reliable: bool
    tether: bool
    group: bool
    rejoin: bool
    spies_simulate_connection: bool
    flow_control: str
    group_tag: int
    congestion_control: str
    socket_sndbuf_bytes: int
    socket_rcvbuf_bytes: int
    socket_tos: int
    receiver_window_bytes: int
    publication_window_bytes: int
    response_correlation_id: int | str
    nak_delay_ns: int
    untethered_window_limit_timeout_ns: int
    untethered_linger_timeout_ns: int
    untethered_resting_timeout_ns: int
    max_resend: int
    stream_id: int
    media_receive_timestamp_offset: int | str
    channel_receive_timestamp_offset: int | str
    channel_send_timestamp_offset: int | str


class Parameters(Options, total=False):
    """All channel parameters."""

    endpoint: str
    control: str


URI_KEYS: Mapping[str, str] = MappingProxyType({name: kind.key for name, kind in PARAMETER_TYPES.items()})
_NAMES = {key: name for name, key in URI_KEYS.items()}
_NETWORK_ONLY = (
    "endpoint",
    "interface",
    "control",
    "control_mode",
    "ttl",
    "congestion_control",
    "socket_sndbuf_bytes",
    "socket_rcvbuf_bytes",
    "receiver_window_bytes",
)
_POSITION = ("initial_term_id", "term_id", "term_offset")


class Channel:
    """An immutable channel URI, compared by value. Raises :class:`ConfigurationError` for invalid parameters.

    >>> str(Channel.udp("localhost:40123", term_length_bytes=65536))
    'aeron:udp?endpoint=localhost:40123|term-length=65536'
    """

    __slots__ = ("_media", "_parameters", "_spy")

    def __init__(self, media: str, *, spy: bool = False, **parameters: Unpack[Parameters]) -> None:
        if media not in ("ipc", "udp"):
            raise invalid_value("media", media, "'ipc' or 'udp'")
        unknown = [name for name in parameters if name not in PARAMETER_TYPES]
        if unknown:
            raise ConfigurationError(
                f"unknown channel parameter {unknown[0]!r}{_suggestion(unknown[0], PARAMETER_TYPES)}"
            )
        self._media = media
        self._spy = spy
        self._parameters: Parameters = {}
        for name, value in parameters.items():
            if value is not None:
                self._parameters[name] = PARAMETER_TYPES[name].check(name, value)
        _check_combination(media, spy, self._parameters)
        _check_position(self._parameters)
        if len(str(self).encode()) > _URI_BYTES_MAX:
            raise ConfigurationError(f"a channel URI may have at most {_URI_BYTES_MAX} bytes")

    @classmethod
    def ipc(cls, **options: Unpack[Options]) -> Self:
        """Shared memory, within one driver."""
        return cls("ipc", **options)

    @classmethod
    def udp(cls, endpoint: str | None = None, *, control: str | None = None, **options: Unpack[Options]) -> Self:
        """UDP to, or from, ``host:port``; port 0 lets the system choose (subscriptions)."""
        return cls("udp", **_with_addresses(options, endpoint, control))

    @classmethod
    def multicast(cls, endpoint: str, **options: Unpack[Options]) -> Self:
        """UDP multicast to ``group:port``. The group's last byte must be odd; Aeron uses the next group for control."""
        host, _ = check_address("endpoint", endpoint)
        try:
            address = ipaddress.ip_address(host)
        except ValueError:
            address = None
        if address is None or not address.is_multicast or not address.packed[-1] % 2:
            raise invalid_value(
                "endpoint", endpoint, "a multicast group whose last byte is odd, such as 224.20.30.39:40456"
            )
        return cls("udp", **_with_addresses(options, endpoint, None))

    @classmethod
    def mdc(cls, control: str | None = None, endpoint: str | None = None, **options: Unpack[Options]) -> Self:
        """Multi-destination: a publication that sends to many, or a subscription that receives from many.

        With `control` (``host:port``), receivers join dynamically: the publication gives only that address, and a
        subscription gives it with its own `endpoint`. Without it, both kinds add destinations manually, with
        ``add_destination``.
        """
        options.setdefault("control_mode", "manual" if control is None else "dynamic")
        return cls("udp", **_with_addresses(options, endpoint, control))

    @classmethod
    def parse(cls, uri: str) -> Self:
        """Parse a URI; the inverse of ``str``."""
        spy = uri.startswith(_SPY)
        rest = uri.removeprefix(_SPY)
        if not rest.startswith(_AERON):
            raise ConfigurationError(f"a channel starts with 'aeron:' or 'aeron-spy:aeron:', got {uri[:80]!r}")
        media, separator, query = rest.removeprefix(_AERON).partition("?")
        parameters: Parameters = {}
        for pair in query.split("|") if separator else ():
            key, equals, text = pair.partition("=")
            if not equals or not text:
                raise ConfigurationError(f"a channel parameter must be key=value, got {pair!r} in {uri[:80]!r}")
            name = _NAMES.get(key)
            if name is None:
                raise ConfigurationError(f"unknown channel parameter {key!r}{_suggestion(key, _NAMES)}")
            if name in parameters:
                raise ConfigurationError(f"channel parameter {key!r} appears twice")
            parameters[name] = PARAMETER_TYPES[name].parse(name, text)
        return cls(media, spy=spy, **parameters)

    @property
    def media(self) -> str:
        """``ipc`` or ``udp``."""
        return self._media

    @property
    def is_spy(self) -> bool:
        """True if it reads a publication of the same driver directly from its log buffer."""
        return self._spy

    @property
    def parameters(self) -> Parameters:
        """A copy of the parameters."""
        return self._parameters.copy()

    def replace(self, **parameters: Unpack[Parameters]) -> Self:
        """A copy with these parameters replaced; None removes one."""
        merged: Parameters = {**self._parameters, **parameters}
        return type(self)(self._media, spy=self._spy, **merged)

    def with_defaults(self, **parameters: Unpack[Parameters]) -> Self:
        """A copy with these parameters added, unless it already has them."""
        return self.replace(**{**parameters, **self._parameters})

    def spy(self) -> Self:
        """A subscription's channel that reads this publication from its log buffer."""
        return type(self)(self._media, spy=True, **self._parameters)

    def __str__(self) -> str:
        query = "|".join(
            f"{PARAMETER_TYPES[name].key}={PARAMETER_TYPES[name].text(value)}"
            for name, value in self._parameters.items()
        )
        return f"{_SPY if self._spy else ''}{_AERON}{self._media}{'?' if query else ''}{query}"

    def __repr__(self) -> str:
        return f"Channel.parse({str(self)!r})"

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Channel):
            return NotImplemented
        return (self._media, self._spy, self._parameters) == (other._media, other._spy, other._parameters)

    def __hash__(self) -> int:
        return hash((self._media, self._spy, tuple(sorted(self._parameters.items()))))


def _with_addresses(options: Options, endpoint: str | None, control: str | None) -> Parameters:
    """The options and the addresses that were given."""
    addresses: Parameters = {}
    if endpoint is not None:
        addresses["endpoint"] = endpoint
    if control is not None:
        addresses["control"] = control
    return {**addresses, **options}


def _suggestion(name: str, known: Mapping[str, object]) -> str:
    matches = difflib.get_close_matches(name, known, 1)
    return f"; did you mean {matches[0]!r}?" if matches else ""


def _check_combination(media: str, spy: bool, parameters: Parameters) -> None:
    """Check parameters that require or exclude each other."""
    if media == "ipc":
        misplaced = [name for name in _NETWORK_ONLY if name in parameters]
        if misplaced:
            raise ConfigurationError(f"{misplaced[0]} is for udp channels, not for ipc")
        if spy:
            raise ConfigurationError("spies read udp publications; subscribe to the ipc channel itself")
        return
    has_address = any(name in parameters for name in ("endpoint", "control", "tags"))
    if not has_address and parameters.get("control_mode") != "manual":
        raise ConfigurationError("a udp channel needs an endpoint, a control address, or control_mode 'manual'")
    if parameters.get("control_mode") == "dynamic" and "control" not in parameters:
        raise ConfigurationError("control_mode 'dynamic' needs a control address")


def _check_position(parameters: Parameters) -> None:
    present = [name for name in _POSITION if name in parameters]
    if present and len(present) < len(_POSITION):
        raise ConfigurationError("initial_term_id, term_id and term_offset must be given together or not at all")
    if parameters.get("term_offset", 0) > parameters.get("term_length_bytes", 1 << 30):
        raise ConfigurationError("term_offset exceeds the term length")
