"""The checks of the Java client and the Rust client's driver that need no JDK."""

import re
import runpy
import tomllib

from repository import ROOT, text, written

from seriatim.schemas.sbe_tool import SBE_ALL

POM = text("client/java/pom.xml")
SOURCES = [path for path in written(".java") if path.startswith(("client/java/", "tests/java/"))]


def test_the_rust_clients_driver_has_the_settings_of_pythons():
    script = runpy.run_path(str(ROOT / "client/rust/driver_settings.py"))
    assert script["OUTPUT"].read_text() == script["render"](), "run `python client/rust/driver_settings.py`"


def test_the_jar_has_the_version_of_the_crates_and_the_pinned_sbe_tool():
    version = tomllib.loads(text("Cargo.toml"))["workspace"]["package"]["version"]
    artifact = r"<artifactId>{}</artifactId>\s*<version>(.*)</version>".format
    assert re.findall(artifact("seriatim-client"), POM + text("docs/guides/java.md")) == [version, version]
    assert re.findall(artifact("sbe-all"), POM) == [SBE_ALL.rpartition(":")[2]]


def test_every_native_method_is_defined_with_as_many_parameters():
    def count(parameters: str) -> int:
        return len(re.findall(r"[^,\s][^,]*", parameters))

    declared = {
        f"{path.rpartition('/')[2].removesuffix('.java')}_{name}": count(parameters)
        for path in SOURCES
        for name, parameters in re.findall(r"^ +(?:\w+ )*native \S+ (\w+)\((.*?)\)", text(path), re.MULTILINE)
    }
    rust = "".join(text(path) for path in written(".rs") if path.startswith("client/java/"))
    defined = re.findall(r"fn Java_seriatim_client_(\w+)\((.*?)\)", rust, re.DOTALL)
    assert len(declared) > 10
    assert declared == {name: count(parameters) - 2 for name, parameters in defined}  # the environment and the receiver


def test_every_kind_of_failure_has_its_exception():
    rust = "".join(text(path) for path in written(".rs") if path.startswith("client/java/native/src/"))
    java = text("client/java/src/main/java/seriatim/client/Failures.java")
    assert {*re.findall(r'\bnew\(\s*"([A-Z]\w+)",', rust)} == {*re.findall(r'case "(\w+)"', java), "System"}


def test_java_fits_the_line_width():
    assert [(path, line) for path in SOURCES for line in text(path).splitlines() if len(line) > 120] == []
