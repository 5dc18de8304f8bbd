"""A company's certificate authority, made with OpenSSL in the current directory."""

import shlex
import subprocess
from pathlib import Path

P256 = "ecparam -genkey -name prime256v1"


def openssl(line: str) -> str:
    return subprocess.run(["openssl", *shlex.split(line)], check=True, capture_output=True, text=True).stdout


def authority(name: str, issuer: str = "", key: str = P256, options: str = "") -> tuple[Path, Path]:
    """Write NAME.pem and NAME.key. An intermediate cannot sign further authorities."""
    Path(f"{name}.key").write_text(openssl(key))
    signer = f",pathlen:0 -CA {issuer}.pem -CAkey {issuer}.key" if issuer else ""
    openssl(
        f"req -x509 -key '{name}.key' -out '{name}.pem' -subj '/DC=example/DC=corp/O=Börse+OU=IT/CN={name}' -utf8 "
        f"-days 900 -addext keyUsage=keyCertSign -addext basicConstraints=critical,CA:TRUE{signer} {options}"
    )
    return Path(f"{name}.pem"), Path(f"{name}.key")
