"""`python -m tests.other_programs` builds the Java and Go programs and the image of the system tests, so that no test's
timeout includes a download or a compiler.
"""

from contextlib import suppress

import pytest

from tests import java_programs
from tests.deploy.images import image
from tests.gateways.firms import quickfixgo, quickfixj_class_path
from tests.interop.test_aeron_java import HERE
from tests.java.java_client import jar

if __name__ == "__main__":
    for build in (quickfixgo, quickfixj_class_path, lambda: java_programs.class_path(HERE), jar, image):
        with suppress(pytest.skip.Exception):  # its tests will give the reason
            build()
