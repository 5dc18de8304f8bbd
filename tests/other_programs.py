"""`python -m tests.other_programs` builds the Java and Go programs and the image of the system tests, so that no test's
timeout includes a download or a compiler.
"""

from contextlib import suppress
from pathlib import Path

import pytest

from tests import java_programs
from tests.deploy.images import image
from tests.gateways.firms import quickfixgo, quickfixj_class_path
from tests.java.java_client import jar

INTEROP = Path(__file__).with_name("interop")

if __name__ == "__main__":
    for build in (quickfixgo, quickfixj_class_path, lambda: java_programs.class_path(INTEROP), jar, image):
        with suppress(pytest.skip.Exception):  # its tests will give the reason
            build()
