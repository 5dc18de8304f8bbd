"""Mutation testing of the simulator: injects known bugs into the cores and checks that each is detected.

The sources are not modified. A copy gets all mutants of `simulator/mutants` and is built once; a run-time switch
activates one of them. Another switch disables the cores' own invariants, which would hide a gap in the checkers.
"""

import json
import re
import shutil
import subprocess
from pathlib import Path
from typing import Any

from seriatim.errors import ConfigError
from seriatim.simulator.mutants import MUTANTS, Mutant
from seriatim.simulator.mutants.consensus import CONSENSUS_MUTANTS
from seriatim.simulator.mutants.funds import FUNDS_MUTANTS, RESTORE_MUTANTS
from seriatim.simulator.mutants.readers import READER_MUTANTS
from seriatim.simulator.simulation import CLUSTER_STEPS, STEPS
from seriatim.tools.output import progress

ROOT = Path(__file__).resolve().parents[2]
MUTATED_CRATES = ("engine", "sequencer", "journal", "cluster", "client")
CRATES = ("schemas/rust", *MUTATED_CRATES, "recorder", "simulator")
NODE_MUTANTS = MUTANTS + FUNDS_MUTANTS + READER_MUTANTS
CLUSTER_MUTANTS = CONSENSUS_MUTANTS + RESTORE_MUTANTS
ALL_MUTANTS = NODE_MUTANTS + CLUSTER_MUTANTS
MEMBERS = re.compile(r"^members = \[.*?\]", re.MULTILINE | re.DOTALL)
SWITCH = """
static PLANTED: std::sync::atomic::AtomicU32 = std::sync::atomic::AtomicU32::new(0);
/// Activates a mutant.
pub fn plant(number: u32) {
    PLANTED.store(number, std::sync::atomic::Ordering::Relaxed);
}
pub(crate) fn planted(number: u32) -> bool {
    PLANTED.load(std::sync::atomic::Ordering::Relaxed) == number
}
"""
INVARIANTS_FILE = "engine/src/invariant.rs"
INVARIANT_TEST = "if !$condition"
INVARIANTS_SWITCH = """
/// Enables the invariants.
pub static ARE_CHECKED: std::sync::atomic::AtomicBool = std::sync::atomic::AtomicBool::new(false);
"""
BUILD_TIMEOUT_S = 1_800
HUNT_TIMEOUT_S = 600


def run_mutants(seeds: int, steps: int | None = None, nodes: int | None = None) -> list[dict[str, Any]]:
    """Run each mutant. Returns its name, the seeds needed to detect it (None if undetected) and the violation, and
    the invariant that stops the cores in that seed when it is enabled, or None.

    `nodes` selects the mutants of a single node or those of a cluster; by default both run, the latter on three
    members. Raises ConfigError if the sources or cargo are missing, or if a mutant no longer matches the source.
    """
    if not (ROOT / "Cargo.toml").exists() or shutil.which("cargo") is None:
        raise ConfigError("--mutants needs a checkout of the sources and cargo")
    program = build()
    results = []
    sizes = [1] * len(NODE_MUTANTS) + [max(nodes or 0, 3)] * len(CLUSTER_MUTANTS)
    selected = [(number, size) for number, size in enumerate(sizes, 1) if nodes in (None, size)]
    with progress("running mutants", len(selected)) as advance_to:
        for number, size in selected:
            default_steps = STEPS if size == 1 else CLUSTER_STEPS
            command = [str(word) for word in (program, number, seeds, default_steps if steps is None else steps, size)]
            command.append(str(int(ALL_MUTANTS[number - 1] in READER_MUTANTS)))
            completed = subprocess.run(command, capture_output=True, text=True, timeout=HUNT_TIMEOUT_S, check=True)
            results.append({"name": ALL_MUTANTS[number - 1].name, "nodes": size, **json.loads(completed.stdout)})
            advance_to(len(results))
    return results


def build() -> Path:
    """Copy the crates, inject all mutants and build the program that runs them."""
    copy = ROOT / "build" / "mutants"
    shutil.rmtree(copy, ignore_errors=True)
    for crate in CRATES:
        shutil.copytree(ROOT / crate, copy / crate, ignore=shutil.ignore_patterns("*.py", "__pycache__", "tests"))
    manifest = (ROOT / "Cargo.toml").read_text()
    (copy / "Cargo.toml").write_text(MEMBERS.sub(f"members = {json.dumps(list(CRATES))}", manifest))
    shutil.copy(ROOT / "Cargo.lock", copy)
    for crate in MUTATED_CRATES:
        library = copy / crate / "src" / "lib.rs"
        library.write_text(library.read_text() + SWITCH)
    invariants = copy / INVARIANTS_FILE
    switched = f"{INVARIANT_TEST} && $crate::invariant::ARE_CHECKED.load(std::sync::atomic::Ordering::Relaxed)"
    invariants.write_text(invariants.read_text().replace(INVARIANT_TEST, switched) + INVARIANTS_SWITCH)
    for number, mutant in enumerate(ALL_MUTANTS, 1):
        plant(copy, number, mutant)
    bin_dir = copy / "simulator" / "src" / "bin"
    bin_dir.mkdir()
    shutil.copy(ROOT / "simulator" / "mutants" / "hunt.rs", bin_dir)
    target = ROOT / "build" / "mutants-target"
    settings = ["profile.release.lto=false", "profile.release.codegen-units=16", "profile.release.opt-level=1"]
    command = ["cargo", "build", "--quiet", "--release", "--bin", "hunt", "--target-dir", str(target)]
    command += [argument for setting in settings for argument in ("--config", setting)]
    completed = subprocess.run(command, cwd=copy, capture_output=True, text=True, timeout=BUILD_TIMEOUT_S, check=False)
    if completed.returncode:
        raise ConfigError(f"the mutated sources do not build:\n{completed.stderr}")
    return target / "release" / "hunt"


def plant(copy: Path, number: int, mutant: Mutant) -> None:
    """Inject one inactive mutant. Its anchor must occur exactly once in the source."""
    for edit in mutant.edits:
        path = copy / edit.file
        source = path.read_text()
        if source.count(edit.original) != 1:
            raise ConfigError(f"mutant {mutant.name!r} no longer fits {edit.file}: {edit.original!r} must occur once")
        path.write_text(source.replace(edit.original, edit.mutated.replace("PLANTED", f"crate::planted({number})")))
