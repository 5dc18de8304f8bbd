"""Starts copies of the services in `hosted.py`, and reads their counters."""

from pathlib import Path

from seriatim.metrics.counters import counts
from seriatim.venue.supervisor.process import SupervisedProcess
from seriatim.venue.supervisor.venue import SupervisedVenue
from tests.waiting import wait_for

HOSTED = Path(__file__).with_name("hosted.py")


class Copy(SupervisedProcess):
    """A copy that ends with its venue. Its callbacks hang while `hang_file` exists."""

    def __init__(self, venue: SupervisedVenue, service_class: str, *options: str) -> None:
        name = f"{service_class}-{len(venue.processes)}"
        self.hang_file = venue.folder / f"hang-{name}"
        options = f"--aeron-dir={venue.aeron_dir}", f"--snapshots={venue.folder / 'snapshots'}", *options
        environment = {"HANG_FILE": str(self.hang_file)}
        super().__init__(("service", f"{HOSTED}:{service_class}", *options), environment=environment)
        venue.add(name, self)

    @property
    def text(self) -> str:
        return "\n".join(list(self.log))

    def await_log(self, text: str) -> None:
        wait_for(lambda: text in self.text)

    def exit_code(self) -> int:
        """Stop it with SIGTERM, and read the rest of its log."""
        assert self.process is not None
        self.terminate(30)
        self.exit_reason()
        return self.process.returncode


def counters(aeron_dir: str, name: str, who: str = "service") -> dict[str, int]:
    """One counter of each copy."""
    return {each.labels["name"]: each.value for each in counts(aeron_dir) if (each.who, each.name) == (who, name)}
