"""Reads the notes in which release 0.4.0 kept the baseline of a venue file. Each is used once."""

import hashlib
from collections.abc import Mapping
from dataclasses import replace
from decimal import Decimal
from pathlib import Path

from seriatim.auth._credentials import KINDS
from seriatim.cluster.settings.differences import kind_of
from seriatim.cluster.settings.held import OPERATOR_ENTRY
from seriatim.cluster.settings.planner import SECRETS, Baseline, Value, Version
from seriatim.cluster.settings.reading import StoredBaseline
from seriatim.cluster.settings.store import GENERATED_PREFIX, SettingsStore
from seriatim.cluster.settings.users.files import former_users, with_revisions
from seriatim.venue.settings.listing_plan import FUNDING, SIZES, HeldListing
from seriatim.venue.settings.listing_steps import calendar_of, rate_of

LISTING_NOTE = "venue-file"
PARTS = {
    "asset": {"[asset.{}]": ("decimals",)},
    "fees": {"[user.{}] fees": ("maker-fee", "taker-fee")},
    "instrument": {
        "[instrument.{}] sizes": SIZES,
        "[instrument.{}] calendar": ("calendar",),
        "[instrument.{}] fees": FUNDING,
    },
}
"""The note has a digest for each field of these parts, and one for a whole calendar."""
UNKNOWN = "unknown"
"""Stands for a field that has changed in both the file and the log."""


def migrate_access(stored: StoredBaseline, file: Mapping[str, Value], folder: Path, node: SettingsStore) -> None:
    """Take over the notes of a member and its gateways, before they start. An API key or FIX client in the baseline
    keeps its reach. After a crash or a rollback, `stored` has what the notes lack.
    """
    stores = {kind: SettingsStore(folder / f"{GENERATED_PREFIX}.{name}.toml") for name, kind in KINDS.items()}
    notes = {kind: it for kind, store in stores.items() if (it := store.load("gateway")) and "waiting" not in it}
    users = former_users(node, from_venue_file=True)
    if not (notes or users):
        return
    read = {name: value for name, value in file.items() if kind_of(name) != "user"}
    read |= {name: each.value for name, each in stored.current.applied.items() if each.value is not None}
    replaced = [*notes, *(["user"] if users else [])]
    applied = {name: Version(value) for name, value in read.items() if kind_of(name) not in replaced}
    dropped = [f"revoked/{each}" for note in notes.values() for each in note["dropped"]]
    for kind, note in notes.items():
        # A gateway also served the names that it could not report, unless a command had set them.
        pinned = {f"{kind}/{name}" for name in note["view"]["pins"]}
        applied |= {it: Version(value) for it, value in file.items() if kind_of(it) == kind and it not in pinned}
        for name, fingerprint in note["baseline"].items():
            applied[f"{kind}/{name}"] = Version(read.get(f"{kind}/{name}", {}) | {SECRETS: [fingerprint]})
    former = (users or Baseline()).only(OPERATOR_ENTRY.__ne__)
    former = replace(former, applied=applied | former.applied, dropped=dropped + former.dropped)
    stored.set(with_revisions(former, stored.current))
    for kind, note in notes.items() if stored.is_stored else ():
        stores[kind].save("gateway", note | {"waiting": []})


def former_listing(
    digests: Mapping[str, str], file: Mapping[str, Value], held: HeldListing, stored: Baseline
) -> Baseline:
    """The baseline for the content of `LISTING_NOTE`. An edit that another host has applied counts as read."""
    applied, versions = dict[str, Version](), held.settings.section("listing")
    for name, value in file.items():
        (kind, _, own_name), current = name.partition("/"), held.listed.values.get(name, {})
        fields: Value = {}
        if kind == "calendar" and (part := f"[calendar.{own_name}]") in digests:
            fields = dict.fromkeys(value | current, UNKNOWN)
            if _calendar_digest(value) in (digests[part], *versions.get(part, ())):
                fields = value
            elif current and _calendar_digest(current) == digests[part]:
                fields = current
        for pattern, keys in PARTS.get(kind, {}).items():
            if keys == FUNDING and "base" not in value:  # the note keeps a part that the file has lost
                continue
            own = " ".join(_field_digest(value, key) for key in keys)
            known = own if own in versions.get(part := pattern.format(own_name), ()) else digests.get(part, "")
            for key, digest in zip(keys, known.split(), strict=False):
                fields[key] = next(
                    (it.get(key) for it in (value, current, {}) if _field_digest(it, key) == digest), UNKNOWN
                )
        if fields:
            applied[name] = Version({key: each for key, each in fields.items() if each is not None})
    return with_revisions(Baseline(applied), stored)


def _digest(value: object) -> str:
    return hashlib.sha256(str(value.normalize() if isinstance(value, Decimal) else value).encode()).hexdigest()[:16]


def _field_digest(value: Value, key: str) -> str:
    if key in SIZES and key in value:
        return _digest(Decimal(value[key]))
    return _digest(rate_of(value, key) if "fee" in key else value.get(key, "" if key == "calendar" else None))


def _calendar_digest(value: Value) -> str:
    calendar = calendar_of("", value)
    days = *calendar.weekdays.items(), *calendar.dates.items()
    phases = (f"{day} {sorted((str(at), int(phase)) for at, phase in hours.items())}" for day, hours in days)
    return _digest(" ".join((calendar.zone, *sorted(phases))))
