"""The jar as a user gets it: installed by Maven, and used by the guide's project outside the checkout."""

import re
import shutil
import subprocess
import zipfile
from pathlib import Path

import pytest

from seriatim.schemas.sbe_tool import fetch_command
from tests.bus.bus_help import small_node
from tests.cargo import ROOT
from tests.java import pipelined_rate
from tests.java.java_client import BUILD_TIMEOUT_S, JavaProgram, build, build_lock, jar
from tests.java_programs import BUILD
from tests.root.page_reader import Reader
from tests.root.page_reader import blocks as runnable_blocks

pytestmark = [pytest.mark.system, pytest.mark.timeout(BUILD_TIMEOUT_S)]
GUIDE = (ROOT / "docs/guides/java.md").read_text()
PROGRAMS = "Trade", "Subscribe"
OPERATOR = Path(__file__).with_name("Operator.java")
SNIPPETS = """
import java.nio.file.Path;
import java.time.Duration;
import java.util.*;
import seriatim.client.*;
import seriatim.messages.Side;

class Snippets {
    Config config; Client client; CommandBuffer commands; EventBuffer events; NewOrder order; CancelOrder cancel;
    long id, price; Duration timeout;
    void onEvent(Event event) {}
    void onUpdate(Update update) {}
%s}
"""


def blocks(language: str) -> list[str]:
    return re.findall(rf"^```{language}\n(.*?)^```", GUIDE, re.DOTALL | re.MULTILINE)


def test_a_maven_project_outside_the_checkout_trades_and_subscribes_as_the_guide_shows(tmp_path: Path):
    (tmp_path / "src/main/java").mkdir(parents=True)
    (tmp_path / "pom.xml").write_text(blocks("xml")[0])
    for name, text in zip(PROGRAMS, blocks("java"), strict=False):
        (tmp_path / f"src/main/java/{name}.java").write_text(text)
    install, *runs = (block.removeprefix("$ ").splitlines() for block in blocks("console"))
    assert len(runs) == len(PROGRAMS)
    repository = BUILD / "repository"  # it keeps Maven's plugins between runs
    options = "-q", "-B", f"-Dmaven.repo.local={repository}"
    with build_lock(), Reader(tmp_path) as reader:
        try:
            build(*install[0].split(), *options, "-Dcargo.profile=quick")
            for block in runnable_blocks(GUIDE):  # they start the venue, and publish
                reader.run(block)
            for run, *output in runs:
                command = [*run.split(), *options]
                result = subprocess.run(
                    command, cwd=tmp_path, env=reader.environment, capture_output=True, text=True, check=False
                )
                printed = re.sub(r"\x1b\[0m", "", result.stdout).splitlines()
                assert (result.returncode, printed) == (0, output), result.stderr
            reader.stop_servers()
        finally:
            shutil.rmtree(repository / "seriatim", ignore_errors=True)


def test_the_guides_other_examples_compile(tmp_path: Path):
    fragments = blocks("java")[len(PROGRAMS) :]
    methods = (f"void example{index}() throws Exception {{\n{text}}}\n" for index, text in enumerate(fragments))
    (tmp_path / "Snippets.java").write_text(SNIPPETS % "".join(methods))
    build("javac", "-cp", jar(), tmp_path / "Snippets.java")


def test_the_jar_holds_only_our_classes_and_one_library():
    names = [name for name in zipfile.ZipFile(jar()).namelist() if not name.endswith("/")]
    assert all(name.startswith(("seriatim/client/", "seriatim/messages/", "META-INF/")) for name in names)
    assert [Path(name).name for name in names if name.endswith(".so")] == ["libseriatim_java.so"]


def test_an_operator_encodes_a_command_with_the_codecs_and_no_jvm_option(java, tmp_path: Path):
    build(*fetch_command("org.agrona:agrona:1.23.1", BUILD))
    with small_node(tmp_path / "journal") as node:
        program = java(OPERATOR, node.aeron_dir, jars=[BUILD / "agrona-1.23.1.jar"])
        assert program.finish() == ["INSTRUMENT_DEFINED", "ACCEPTED"]


def test_the_library_can_be_loaded_without_a_temporary_directory(tmp_path: Path):
    source, no_directory = Path(__file__).with_name("Trading.java"), f"-Djava.io.tmpdir={tmp_path / 'missing'}"
    arguments = source, "launchDriver", f"folder={tmp_path / 'driver'}"
    with (
        JavaProgram(*arguments, options=[no_directory]) as program,
        pytest.raises(AssertionError, match=r"seriatim\.library"),
    ):
        program.finish()
    archive = zipfile.ZipFile(jar())
    library = archive.extract(next(name for name in archive.namelist() if name.endswith(".so")), tmp_path)
    with JavaProgram(*arguments, options=[no_directory, f"-Dseriatim.library={library}"]) as program:
        program.expect("running")


def test_the_benchmark_runs_both_clients():
    result = pipelined_rate.measure(pairs=1, seconds=0.2, window=512, batch=64, durability="relaxed")
    assert result["java_per_second"]["p50"] > 0 < result["rust_per_second"]["p50"]
