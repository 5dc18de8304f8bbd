"""Compiles the tests' Java programs against jars from Maven."""

import fcntl
import hashlib
import os
import shutil
import subprocess
from pathlib import Path

import pytest

BUILD = Path(__file__).parents[1] / "build" / "java"


def require_jdk() -> None:
    """Skip the test if the JDK or Maven is missing."""
    for tool in ("java", "javac", "mvn"):
        if shutil.which(tool) is None:
            pytest.skip(f"needs a JDK and Maven; there is no {tool} here")


def class_path(folder: Path) -> str:
    """Return the class path of the programs in `folder`, which has a pom.xml. The compiled classes are cached for
    all workers and runs. Skips the test if the JDK, Maven or the jars are missing.
    """
    require_jdk()
    pom, sources = folder / "pom.xml", sorted(folder.glob("*.java"))
    inputs = os.fsencode(os.path.realpath(shutil.which("javac") or "")), *map(Path.read_bytes, (pom, *sources))
    out = BUILD / hashlib.sha256(b"".join(inputs)).hexdigest()[:16]
    out.mkdir(parents=True, exist_ok=True)
    jar_list, done_marker = out / "class-path", out / "compiled"
    with (out / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (done_marker.exists() and all(map(os.path.exists, jar_list.read_text().split(":")))):
            command = ["mvn", "-q", "-B", "-f", pom, "dependency:build-classpath", f"-Dmdep.outputFile={jar_list}"]
            maven = subprocess.run(command, capture_output=True, text=True, check=False)
            if maven.returncode:
                pytest.skip(f"Maven cannot get the jars: {(maven.stdout + maven.stderr).strip()[:300]}")
            subprocess.run(["javac", "-cp", jar_list.read_text(), "-d", out, *sources], check=True)
            done_marker.touch()
        return f"{out}:{jar_list.read_text()}"
