"""The gateways' settings files, which a run edits."""

from dataclasses import dataclass, field
from pathlib import Path

from seriatim.gateways.http.keys import hash_of

KEY_SETTINGS = {
    "alice": 'user = "alice"',
    "viewer": 'user = "alice"\nscopes = ["read"]',
    "bob": "",
    "admin": 'scopes = ["read", "administer"]',
}
"""The settings of each holder's API key. Bob is a tenant."""
CLIENT_SETTINGS = {"DESK": "", "HUB": "", "PROBE": "", "AUDIT": 'drop-copy-of = ["DESK", "HUB"]'}
KEY_FILE = "operator.key"


@dataclass
class Settings:
    """The settings that change."""

    folder: Path
    key_names: dict[str, str] = field(default_factory=lambda: {holder: holder for holder in KEY_SETTINGS})
    secrets: dict[str, str] = field(default_factory=lambda: {holder: f"srt_{holder}" for holder in KEY_SETTINGS})
    users: dict[str, str] = field(default_factory=dict)
    """The users that key holders and FIX clients have been given."""
    hours: str = ""

    def path(self, protocol: str) -> Path:
        """The file of the gateways for this protocol."""
        return self.folder / f"{protocol}.toml"

    def write(self) -> None:
        """Write both files."""
        http = fix = f'[venue]\nkey-file = "{KEY_FILE}"\n'
        for holder, settings in KEY_SETTINGS.items():
            http += f'[key.{self.key_names[holder]}]\nhash = "{hash_of(self.secrets[holder])}"\n{settings}\n'
            http += f'user = "{self.users[holder]}"\n' if holder in self.users else ""
        for sender, settings in CLIENT_SETTINGS.items():
            fix += f"[client.{sender}]\nmicroseconds = true\n{settings}\n"
            fix += f'user = "{self.users[sender]}"\n' if sender in self.users else ""
        self.path("http").write_text(http)
        self.path("fix").write_text(fix + self.hours)
