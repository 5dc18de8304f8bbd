"""Writes a cluster file, and parts of one."""

import json
import os
import shutil
from collections.abc import Mapping
from pathlib import Path

from seriatim.cluster.config import ClusterConfig, load_cluster
from seriatim.errors import ConfigError
from seriatim.journal.format.layout import sync_parent, unfinished_path


def table_text(name: str, settings: Mapping[str, str | list[str]]) -> str:
    """The lines of one table."""
    return f"[{name}]\n" + "".join(
        f"{key} = {json.dumps(value, ensure_ascii=False)}\n" for key, value in settings.items()
    )


def load_draft(draft: Path) -> ClusterConfig:
    """Read a cluster file that is being written. Raises ConfigError, without the draft's name."""
    try:
        return load_cluster(draft)
    except ConfigError as error:
        raise ConfigError(str(error).removeprefix(f"{draft}: ")) from None


def replace_file(file: Path, text: str) -> ClusterConfig:
    """Replace a cluster file atomically and durably. Raises ConfigError, and changes nothing, if `text` is invalid."""
    file = file.resolve()
    draft = unfinished_path(file)
    try:
        with draft.open("w") as stream:
            shutil.copymode(file, draft)
            stream.write(text)
            stream.flush()
            os.fsync(stream.fileno())
        cluster = load_draft(draft)
        draft.replace(file)
    finally:
        draft.unlink(missing_ok=True)
    sync_parent(file)
    return cluster
