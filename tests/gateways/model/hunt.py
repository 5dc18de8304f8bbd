"""Checks that the model-based test detects every mutant: `python -m tests.gateways.model.hunt`.

All mutants are applied to a copy of the sources in `build/`, each inactive until an environment variable names it. The
copy is built once, into its own virtual environment.
"""

import os
import re
import shutil
import subprocess
import sys
import sysconfig
import venv
from pathlib import Path

import click

from tests.gateways.model.mutants import MUTANTS
from tests.gateways.model.run import QUICK_STEPS

ROOT = Path(__file__).resolve().parents[3]
BUILD = ROOT / "build" / "model-mutants"
VARIABLE = "SERIATIM_MUTANT"
SWITCHES = {
    ".rs": 'std::env::var("{}").is_ok_and(|name| name == "{}")',
    ".py": '(__import__("os").getenv("{}") == "{}")',
}
FAILURE = re.compile(r"^seed \d+, step (\d+);", re.MULTILINE)


def mutated_sources() -> dict[str, str]:
    """Return the text of each mutated file, with all its mutants applied."""
    sources: dict[str, str] = {}
    for mutant in MUTANTS:
        for edit in mutant.edits:
            source = sources.get(edit.file) or (ROOT / edit.file).read_text()
            assert source.count(edit.original) == 1, f"{mutant.name} no longer fits {edit.file}: {edit.original!r}"
            switch = SWITCHES[Path(edit.file).suffix].format(VARIABLE, mutant.name)
            sources[edit.file] = source.replace(edit.original, edit.mutated.replace("PLANTED", switch))
    return sources


def build() -> None:
    """Copy the sources, apply the mutants, and install the result with this environment's dependencies."""
    mutated, source = mutated_sources(), BUILD / "source"
    tracked = subprocess.run(["git", "ls-files"], cwd=ROOT, capture_output=True, text=True, check=True).stdout.split()
    for name in tracked:
        content, copy = mutated[name].encode() if name in mutated else (ROOT / name).read_bytes(), source / name
        if not copy.exists() or copy.read_bytes() != content:  # an unchanged file is not compiled again
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.write_bytes(content)
    shutil.rmtree(BUILD / "venv", ignore_errors=True)
    venv.create(BUILD / "venv", symlinks=True)
    (packages,) = (BUILD / "venv").glob("lib/*/site-packages")
    (packages / "dependencies.pth").write_text(sysconfig.get_path("purelib"))
    command = [sys.executable, "-m", "pip", "install", "--quiet", "--no-deps", "--target", str(packages), str(source)]
    subprocess.run(command, env={**os.environ, "SERIATIM_PROFILE": "quick"}, check=True)


def first_failure(mutant: str, seed: int) -> str | None:
    """Run the test as CI does, with one mutant active. Return the step and the mismatch, or None if it passes."""
    command = [BUILD / "venv/bin/python", "-m", "tests.gateways.model", f"--seed={seed}", f"--steps={QUICK_STEPS}"]
    result = subprocess.run(
        command, cwd=ROOT, env={**os.environ, VARIABLE: mutant}, stdout=subprocess.PIPE, text=True, check=False
    )
    if failure := FAILURE.search(result.stdout):
        return f"step {failure[1]}\n    " + "\n    ".join(result.stdout[: failure.start()].splitlines())
    result.check_returncode()  # a crash of the test does not count as a detection
    return None


@click.command()
@click.argument("names", type=click.Choice([mutant.name for mutant in MUTANTS]), nargs=-1, metavar="[MUTANT]...")
@click.option("--seeds", type=click.IntRange(1), default=5, show_default=True, help="Seeds to try, starting at 1.")
@click.option("--build/--no-build", "builds", default=True, help="Build the mutants, or use the last build.")
def main(names: tuple[str, ...], seeds: int, builds: bool) -> None:
    """Run the model-based test against each mutant, or those named. Exits with 1 if one is not detected."""
    if builds:
        build()
    if not names and (failure := first_failure("", seed=1)):
        sys.exit(f"the test fails without a mutant, in {failure}")
    missed = []
    for name in names or [mutant.name for mutant in MUTANTS]:
        for seed in range(1, seeds + 1):
            if failure := first_failure(name, seed):
                click.echo(f"{name}: seed {seed}, {failure}")
                break
        else:
            missed.append(name)
    if missed:
        sys.exit(f"not detected: {', '.join(missed)}")


if __name__ == "__main__":
    main()
