"""Executes `deploy/Dockerfile` without Docker, and the steps of docs/operations/running.md under a private systemd.

    sudo .venv/bin/python -m tests.deploy.clean_root

Each image is a clean Debian chroot. Needs root, `debootstrap` and `systemd-nspawn`, and takes several minutes, mostly
to compile. It uses the host's Rust toolchain instead of the Rust image, and does not check that the base images exist.
"""

import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.root.page_reader import BLOCK
from tests.waiting import TIMEOUT_S

ROOT = Path(__file__).parents[2]
SUITE = "bookworm"
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
CERTIFICATES = "/etc/machine-certificates.crt"
HOST_FILES = {
    "/etc/resolv.conf": "/etc/resolv.conf",
    "/etc/pip.conf": "/etc/pip.conf",
    "/etc/ssl/certs/ca-certificates.crt": CERTIFICATES,
}
"""The host's network configuration, and its paths in an image. The certificates get a path of their own because an
image may install others.
"""
UNIT = """
[Service]
Type=idle
WorkingDirectory=/source
ExecStart=/bin/bash /runner
"""
RUNNER = "bash -e /script >/output 2>&1; echo $? >/code; systemctl poweroff\n"
BOOT_TIMEOUT_S = 3_600
"""Includes compiling, possibly on a busy machine."""
SERVICES = "seriatim-driver seriatim-node seriatim-recorder seriatim-marketdata seriatim-metrics"


class Image:
    """An image under construction, as a directory."""

    def __init__(self, folder: Path, base: Path) -> None:
        self.folder, self.workdir, self.user = folder, "/", "root"
        self.entrypoint: list[str] = []
        subprocess.run(["cp", "--archive", base, folder], check=True)
        for host_path, image_path in HOST_FILES.items():
            if Path(host_path).exists():
                shutil.copy(host_path, f"{folder}{image_path}")

    def command(self, argv: list[str]) -> list[str]:
        """Return the command line that runs `argv` in the image, as the image's user."""
        mounts = [
            f"mkdir -p {self.folder}{path} && mount --rbind {path} {self.folder}{path}" for path in rust_directories()
        ]
        mounts += [f"mount --rbind /{name} {self.folder}/{name}" for name in ("proc", "dev")]
        mounts.append(f"mount -t tmpfs -o size=1g tmpfs {self.folder}/dev/shm")
        shell_command = f"cd {self.workdir} && exec {shlex.join(argv)}"
        chroot = ["chroot", f"--userspec={self.user}", str(self.folder), "sh", "-c", shell_command]
        return ["unshare", "--mount", "sh", "-c", " && ".join([*mounts, f"exec {shlex.join(chroot)}"])]

    def run(self, line: str) -> None:
        """Execute a RUN instruction."""
        print(">", line, flush=True)
        subprocess.run(self.command(["sh", "-c", line]), check=True, env=environment())

    def copy(self, sources: list[str], target: str, source_root: Path) -> None:
        """Execute a COPY instruction."""
        destination = self.folder / Path(self.workdir, target).relative_to("/")
        destination.mkdir(parents=True, exist_ok=True)
        for source in sources:
            source_path = source_root / source.lstrip("/")
            subprocess.run(
                ["cp", "--archive", f"{source_path}/." if source_path.is_dir() else source_path, destination],
                check=True,
            )

    def boot(self, script: str) -> None:
        """Boot systemd in the image and run a script. Raises AssertionError with its output if a line fails."""
        variables = "".join(f"export {name}={shlex.quote(value)}\n" for name, value in environment().items())
        (self.folder / "script").write_text(variables + script)
        (self.folder / "runner").write_text(RUNNER)
        units = self.folder / "etc/systemd/system"
        (units / "runner.service").write_text(UNIT)
        (units / "multi-user.target.wants/runner.service").symlink_to("../runner.service")
        binds = [f"--bind={path}" for path in rust_directories()]
        options = ["--register=no", "--keep-unit", "--quiet", "--boot", f"--directory={self.folder}"]
        devnull = subprocess.DEVNULL
        subprocess.run(["systemd-nspawn", *options, *binds], stdout=devnull, check=False, timeout=BOOT_TIMEOUT_S)
        output = (self.folder / "output").read_text()
        assert (self.folder / "code").read_text().strip() == "0", output
        print(output)


def rust_directories() -> list[str]:
    """Return the directories of the host's Rust toolchain."""
    sysroot = subprocess.run(["rustc", "--print", "sysroot"], capture_output=True, text=True, check=True).stdout.strip()
    return [sysroot]


def environment() -> dict[str, str]:
    """Return the environment of a build step."""
    inherited = {name: value for name, value in os.environ.items() if re.match(r"PIP_|CARGO_|\w+_proxy$", name)}
    certificates = dict.fromkeys(("PIP_CERT", "SSL_CERT_FILE", "CARGO_HTTP_CAINFO"), CERTIFICATES)
    overrides = {"PATH": f"{PATH}:{rust_directories()[0]}/bin", "HOME": "/root", "DEBIAN_FRONTEND": "noninteractive"}
    return {**inherited, **certificates, **overrides}


def images(scratch: Path, context: Path) -> dict[str, Image]:
    """Build the Dockerfile's stages and return them by name; the last one's name is empty."""
    base = scratch / "base"
    subprocess.run(["debootstrap", "--variant=minbase", SUITE, base], check=True, stdout=subprocess.DEVNULL)
    stages: dict[str, Image] = {}
    lines = re.sub(r"\\\n\s*", "", (ROOT / "deploy/Dockerfile").read_text()).splitlines()
    for instruction, operands in (line.split(maxsplit=1) for line in lines if line and not line.startswith("#")):
        match instruction:
            case "FROM":
                name = operands.partition(" AS ")[2]
                image = stages[name] = Image(scratch / (name or "last"), base)
            case "RUN":
                image.run(operands)
            case "WORKDIR":
                image.workdir = operands
                (image.folder / operands.lstrip("/")).mkdir(parents=True, exist_ok=True)
            case "COPY":
                *sources, target = operands.split()
                source_root = (
                    stages[sources.pop(0).removeprefix("--from=")].folder if "--from=" in operands else context
                )
                image.copy(sources, target, source_root)
            case "USER":
                image.user = operands
            case "ENTRYPOINT" | "CMD":
                image.entrypoint += json.loads(operands)
            case _:
                assert instruction == "VOLUME", f"unsupported instruction {instruction}"
    return stages


def main() -> None:
    """Build and run the image, then install the systemd units. Raises on any failure."""
    with tempfile.TemporaryDirectory(prefix="seriatim-images-") as folder:
        context = Path(folder) / "context"
        context.mkdir()
        files = subprocess.run(["git", "archive", "HEAD"], cwd=ROOT, capture_output=True, check=True).stdout
        subprocess.run(["tar", "--extract"], cwd=context, input=files, check=True)
        stages = images(Path(folder), context)
        image = stages[""]
        with subprocess.Popen(image.command([*image.entrypoint, "--json"]), stdout=subprocess.PIPE) as venue:
            assert venue.stdout is not None
            announcement = json.loads(venue.stdout.readline())
            print("the image runs", ", ".join(announcement.keys() - {"key"}))
            venue.send_signal(signal.SIGTERM)
            assert venue.wait(TIMEOUT_S) == 0
        page = (ROOT / "docs/operations/running.md").read_text()
        install, check = [block[2] for block in BLOCK.finditer(page) if block[1] == "bash"][:2]
        stages["wheel"].run("apt-get install --yes --no-install-recommends dbus systemd systemd-sysv >/dev/null")
        stages["wheel"].boot(f"{install}\n{check}\nsystemctl restart seriatim.target\nsystemctl is-active {SERVICES}\n")


if __name__ == "__main__":
    sys.exit(main())
