"""Fetches sbe-tool with Maven and runs it. Java and Maven are needed only to change a schema."""

import shutil
import subprocess
from pathlib import Path

from seriatim._common.base_error import SeriatimError

SBE_ALL = "uk.co.real-logic:sbe-all:1.38.1"
_COPY = "org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy"
_TIMEOUT_S = 300


class SbeToolError(SeriatimError, RuntimeError):
    """Java, Maven or sbe-tool is missing or failed. The message includes its output."""


def missing_tools() -> list[str]:
    """Return the required programs that are not installed."""
    return [tool for tool in ("java", "mvn") if shutil.which(tool) is None]


def fetch_command(artifact: str, folder: Path) -> list[str]:
    """Return the Maven command that copies a jar into `folder`."""
    return ["mvn", "-q", "-B", _COPY, f"-Dartifact={artifact}", f"-DoutputDirectory={folder}"]


def fetch_jar(folder: Path) -> Path:
    """Fetch the pinned sbe-tool jar into `folder` and return its path."""
    if missing := missing_tools():
        raise SbeToolError(f"sbe-tool needs {' and '.join(missing)}: install a JDK (17 or later) and Maven")
    _run(fetch_command(SBE_ALL, folder))
    _, name, version = SBE_ALL.split(":")
    return folder / f"{name}-{version}.jar"


def generate(jar: Path, schema: Path, language: str, output: Path) -> Path:
    """Generate code and IR from an XML schema into `output`, and return the path of the IR.

    The code goes into a subdirectory named after the schema's package.
    """
    output.mkdir(parents=True, exist_ok=True)
    properties = {
        "sbe.xinclude.aware": "true",
        "sbe.validation.stop.on.error": "true",
        "sbe.validation.warnings.fatal": "true",
        "sbe.target.language": language,
        "sbe.output.dir": str(output),
        "sbe.generate.ir": "true",
    }
    _run([
        "java",
        "--add-opens",
        "java.base/jdk.internal.misc=ALL-UNNAMED",
        *(f"-D{name}={value}" for name, value in properties.items()),
        "-jar",
        str(jar),
        schema.name,
    ], folder=schema.parent)  # fmt: skip
    return output / schema.with_suffix(".sbeir").name


def _run(command: list[str], folder: Path | None = None) -> None:
    result = subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=_TIMEOUT_S, check=False)
    if result.returncode:
        raise SbeToolError(f"{command[0]} failed with {result.returncode}:\n{result.stdout}{result.stderr}")
