"""The jar has the licences of what is compiled into its native library."""

import re
from zipfile import ZipFile

import pytest

from tests.java.java_client import BUILD_TIMEOUT_S, jar

pytestmark = [pytest.mark.system, pytest.mark.timeout(BUILD_TIMEOUT_S)]


def test_the_jar_has_the_notices_of_its_own_components():
    with ZipFile(jar()) as archive:
        notices = archive.read("META-INF/THIRD-PARTY-NOTICES").decode()
    components = set(re.findall(r"^======== (\S+)", notices, re.MULTILINE))
    assert {"Aeron", "jni-sys", "ring", "rustls"} <= components
    assert not {"pyo3", "proptest"} & components
    assert "LICENSE-BoringSSL" in notices
    assert "The standard library of rustc" in notices
