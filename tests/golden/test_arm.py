"""The Rust cores, compiled for 64-bit Arm and run under qemu-user, reproduce the golden files.

The emulator keeps the host's memory ordering, so this says nothing about threads or shared memory.
"""

import lzma
import os
import random
import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest

from seriatim._core.crc import crc32c
from seriatim.journal import Meta
from seriatim.marketdata import MarketReplica
from seriatim.sequencer.recovery.overrides import read_overrides
from tests.cargo import ROOT
from tests.golden.journals import HERE, NAMES, recorded_results, unpacked
from tests.waiting import TIMEOUT_S

pytestmark = [pytest.mark.soak, pytest.mark.timeout(1_800)]  # the first test installs a toolchain and compiles

TARGET = "aarch64-unknown-linux-gnu"
TOOLCHAIN = ROOT / "build/arm"
PACKAGES = "rust=1.94.0", f"rust-std-{TARGET}=1.94.0", "gcc_impl_linux-aarch64"
LAST_SEQ = 2**64 - 1

Arm = Callable[..., bytes]


def installed(program: str) -> str:
    return shutil.which(program) or pytest.skip(f"{program} is not installed")


@pytest.fixture(scope="module")
def arm() -> Arm:
    """A function that runs the steps of `replay/main.rs` on Arm, and returns their output."""
    qemu, linker = installed("qemu-aarch64"), TOOLCHAIN / "bin/aarch64-conda-linux-gnu-gcc"
    if not linker.exists():
        create = installed("micromamba"), "create", "--yes", "--override-channels", "--channel=conda-forge"
        subprocess.run([*create, "--prefix", TOOLCHAIN, *PACKAGES], check=True)
    environment = os.environ | {
        "PATH": f"{TOOLCHAIN / 'bin'}:{os.environ['PATH']}",
        "CARGO_TARGET_DIR": str(TOOLCHAIN / "target"),
        "CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_LINKER": str(linker),
    }
    build = "cargo", "build", "--locked", "--release", "--target", TARGET, "--package", "seriatim-golden-replay"
    subprocess.run(build, cwd=ROOT, env=environment, check=True)
    libgcc = Path(subprocess.check_output([linker, "-print-file-name=libgcc_s.so.1"], text=True).strip())
    libraries = "-L", TOOLCHAIN / "aarch64-conda-linux-gnu/sysroot", "-E", f"LD_LIBRARY_PATH={libgcc.parent}"
    command = qemu, *libraries, TOOLCHAIN / f"target/{TARGET}/release/golden-replay"
    return lambda *steps: subprocess.check_output([*command, *steps], timeout=TIMEOUT_S)


def cluster(journal: Path) -> str:
    with Meta(journal) as meta:
        return f"cluster,{meta.cluster_id.hex()}"


def replay(journal: Path, seq: int = LAST_SEQ) -> list[str]:
    with Meta(journal) as meta:
        return [*(f"skip,{skip.seq},{skip.crc}" for skip in read_overrides(meta)), f"replay,{seq},{journal}"]


def results(arm: Arm, *steps: str) -> dict[str, str]:
    return dict(line.split() for line in arm(*steps, "results").decode().splitlines())


def decompressed(name: str, folder: Path) -> Path:
    (path := folder / "snapshot").write_bytes(lzma.decompress((HERE / name).read_bytes()))
    return path


@pytest.mark.parametrize("name", NAMES)
def test_a_replay_reproduces_the_recorded_results(arm: Arm, name: str, tmp_path: Path):
    assert results(arm, *replay(unpacked(name, tmp_path))) == recorded_results(name)


@pytest.mark.parametrize("file", sorted(path.name for path in HERE.glob("*.snapshot.xz")))
def test_a_snapshot_is_reproduced_byte_for_byte_and_replays_to_the_same_hashes(arm: Arm, file: str, tmp_path: Path):
    name, seq = file.removesuffix(".snapshot.xz").split("-")
    journal, snapshot = unpacked(name, tmp_path), decompressed(file, tmp_path)
    assert arm(cluster(journal), f"load,{snapshot}", "save") == snapshot.read_bytes()
    assert arm(cluster(journal), *replay(journal, int(seq)), f"load-ledger,{snapshot}", "save") == snapshot.read_bytes()
    assert results(arm, cluster(journal), f"load,{snapshot}", *replay(journal)) == recorded_results(name)


def test_the_snapshot_with_calendars_is_rewritten_byte_for_byte(arm: Arm, tmp_path: Path):
    snapshot = decompressed("calendars.engine.xz", tmp_path)
    assert arm(f"rewrite-engine,{snapshot}") == snapshot.read_bytes()


@pytest.mark.parametrize("file", sorted(path.name for path in HERE.glob("publisher-*.xz")))
def test_a_publishers_snapshot_is_rewritten_as_on_this_machine(arm: Arm, file: str, tmp_path: Path):
    journal, snapshot = unpacked("halts", tmp_path), decompressed(file, tmp_path)
    with Meta(journal) as meta, MarketReplica.load(snapshot.read_bytes(), meta.cluster_id) as market:
        expected = market.save(meta.cluster_id)
    assert arm(cluster(journal), f"rewrite-publisher,{snapshot}") == expected


def test_checksums_of_every_length_and_alignment_match_this_machines(arm: Arm, tmp_path: Path):
    (path := tmp_path / "data").write_bytes(data := random.Random(1).randbytes(2_000))
    assert list(map(int, arm(f"checksums,{path}").split())) == [crc32c(data[start:]) for start in range(len(data))]


def test_one_command_that_executes_differently_changes_both_hashes(arm: Arm, tmp_path: Path):
    *skips, without_skips = replay(unpacked("fsync", tmp_path))
    assert skips
    actual, recorded = results(arm, without_skips), recorded_results("fsync")
    assert actual["seq"] == recorded["seq"]
    assert all(actual[name] != recorded[name] for name in ("outcome_hash", "state_hash"))
