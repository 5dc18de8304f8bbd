"""The text of `seriatim --version`: the release, the build, and the versions of the stored and wire formats."""

import subprocess
from importlib.metadata import version
from pathlib import Path

from seriatim import _build
from seriatim._core import formats
from seriatim.cluster.settings import store as settings
from seriatim.dataset.seal import statement as seal
from seriatim.engine import LOGIC_VERSION
from seriatim.journal.format import layout as journal
from seriatim.recorder.event_log import layout as event_log
from seriatim.schemas.messages import SCHEMA
from seriatim.services._execution import snapshot_format as service_snapshot
from seriatim.sinks.formats import PARQUET_FORMAT, REDIS_FORMAT
from seriatim.sinks.postgres_schema import MIGRATIONS

SOURCE_ROOT = Path(__file__).parents[1]
"""The checkout in an editable install; otherwise the installed package."""
GIT_TIMEOUT_S = 5.0


def version_text(program: str) -> str:
    """The release in the first line, whose form programs rely on, and then a `name: value` line for each detail."""
    details = {"commit": _commit() or "unknown", "profile": _build.PROFILE, **_format_versions()}
    lines = (f"{name}: {value}" for name, value in details.items())
    return "\n".join((f"{program}, version {version('seriatim')}", *lines))


def _commit() -> str:
    """The abbreviated commit. An editable install outlives the commit that it was built at, so it asks git."""
    if not (SOURCE_ROOT / ".git").exists():
        return _build.COMMIT
    command = ["git", "-C", str(SOURCE_ROOT), "rev-parse", "--short", "HEAD"]
    try:
        return subprocess.run(command, capture_output=True, text=True, check=True, timeout=GIT_TIMEOUT_S).stdout.strip()
    except (OSError, subprocess.SubprocessError):
        return _build.COMMIT


def _format_versions() -> dict[str, int]:
    """The newest version of each format."""
    return {
        "journal": journal.NEWEST_FORMAT,
        "write-ahead log": formats.WRITE_AHEAD_LOG,
        "event log": event_log.FORMAT,
        "snapshots": formats.SNAPSHOT,
        "publisher snapshots": formats.PUBLISHER_SNAPSHOT,
        "service snapshots": service_snapshot.FORMAT,
        "checkpoints": formats.CHECKPOINT,
        "seal": seal.VERSION,
        "schema": SCHEMA.version,
        "logic": LOGIC_VERSION,
        "peer wire": formats.PEER_WIRE,
        "cluster settings": settings.FORMAT_VERSION,
        "Parquet": PARQUET_FORMAT,
        "Redis": REDIS_FORMAT,
        "PostgreSQL migrations": len(MIGRATIONS),
    }
