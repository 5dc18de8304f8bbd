"""Temporary directories that are removed however the command exits."""

import fcntl
import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

LOCK = "scratch.lock"
"""Lock file in each scratch directory. A directory without it is never removed, whatever its name."""

CLEANUP_SCRIPT = """
read -r _
for try in $(seq 600); do rm -rf -- "$0" 2>/dev/null; [ -e "$0" ] || exit; sleep 0.1; done
"""
"""Shell script that waits for its standard input to close and then removes the directory. It retries, because other
processes may still be writing there.
"""


@contextmanager
def scratch_folder(prefix: str, where: Path | None = None) -> Iterator[Path]:
    """Yield a new, locked directory in `where` (default: the system's temporary directory), and remove it on exit.

    A helper shell removes it if this process is killed. Stale directories with the same prefix, as left by a power cut,
    are removed first.
    """
    base = where or Path(tempfile.gettempdir())
    remove_stale(prefix, base)
    folder, lock = _locked_folder(prefix, base)
    remover = ["sh", "-c", CLEANUP_SCRIPT, str(folder)]
    with subprocess.Popen(remover, stdin=subprocess.PIPE, stderr=subprocess.DEVNULL, start_new_session=True) as process:
        try:
            yield folder
        finally:
            os.close(lock)
            shutil.rmtree(folder, ignore_errors=True)
            process.kill()  # last, so that it finishes a removal that is interrupted


def remove_stale(prefix: str, base: Path) -> None:
    """Remove the scratch directories that are not locked, which means that their process has exited."""
    for path in base.glob(f"{prefix}*/{LOCK}"):
        try:
            lock = os.open(path, os.O_RDWR | os.O_NOFOLLOW)
        except OSError:
            continue  # already removed, or owned by another user
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            shutil.rmtree(path.parent, ignore_errors=True)
        except BlockingIOError:
            pass
        finally:
            os.close(lock)


def _locked_folder(prefix: str, base: Path) -> tuple[Path, int]:
    """Create and lock a directory. Retries if a concurrent cleanup removes it before it is locked."""
    while True:
        folder = Path(tempfile.mkdtemp(prefix=prefix, dir=base))
        lock = os.open(folder / LOCK, os.O_RDWR | os.O_CREAT, 0o600)
        fcntl.flock(lock, fcntl.LOCK_EX)
        if (folder / LOCK).exists():
            return folder, lock
        os.close(lock)
