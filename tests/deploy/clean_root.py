"""Follows the steps of docs/operations/running.md in a clean Debian, under a private systemd.

    sudo .venv/bin/python -m tests.deploy.clean_root

Needs root, `debootstrap` and `systemd-nspawn`, and takes several minutes, mostly to compile.
"""

import shlex
import subprocess
import tempfile
from pathlib import Path

from tests.deploy.images import ENVIRONMENT, ROOT, add_rust, bootstrap
from tests.root.page_reader import BLOCK

PACKAGES = "g++", "python3-dev", "python3-venv", "dbus", "systemd", "systemd-sysv"
UNIT = """
[Service]
Type=idle
WorkingDirectory=/source
ExecStart=/bin/bash /runner
"""
RUNNER = "bash -e /script >/output 2>&1; echo $? >/code; systemctl poweroff\n"
BOOT_TIMEOUT_S = 3_600
"""Includes compiling, possibly on a busy machine."""
RESTART = "systemctl restart seriatim-host\nsystemctl is-active seriatim-host\n"


def boot(folder: Path, script: str) -> None:
    """Boot the Debian in `folder` and run a script. Raises AssertionError with its output if a line fails."""
    variables = "".join(f"export {name}={shlex.quote(value)}\n" for name, value in ENVIRONMENT.items())
    (folder / "script").write_text(f"export HOME=/root\n{variables}{script}")
    (folder / "runner").write_text(RUNNER)
    units = folder / "etc/systemd/system"
    (units / "runner.service").write_text(UNIT)
    (units / "multi-user.target.wants/runner.service").symlink_to("../runner.service")
    options = ["--register=no", "--keep-unit", "--quiet", "--boot", f"--directory={folder}"]
    subprocess.run(["systemd-nspawn", *options], stdout=subprocess.DEVNULL, check=False, timeout=BOOT_TIMEOUT_S)
    output = (folder / "output").read_text()
    assert (folder / "code").read_text().strip() == "0", output
    print(output)


def main() -> None:
    """Install the product and its systemd units. Raises on any failure."""
    with tempfile.TemporaryDirectory(prefix="seriatim-root-") as scratch:
        bootstrap(folder := Path(scratch, "debian"), *PACKAGES)
        add_rust(folder)
        files = subprocess.check_output(["git", "archive", "--prefix=source/", "HEAD"], cwd=ROOT)
        subprocess.run(["tar", "--extract"], cwd=folder, input=files, check=True)
        page = (ROOT / "docs/operations/running.md").read_text()
        install, single_node, start = [block[2] for block in BLOCK.finditer(page) if block[1] == "bash"][:3]
        boot(folder, install + single_node + start + RESTART)


if __name__ == "__main__":
    main()
