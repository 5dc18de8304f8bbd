"""Finds the instructions in the operations manual, so that a test can show that it has followed all of them."""

import re
import textwrap
from collections.abc import Collection, Iterator

import click
from page_reader import BLOCK, SLOW_COMMANDS, blocks, pages

from seriatim.tools.main import cli

Section = tuple[str, str]
"""A page and a heading."""

SECTIONS = {
    (name.partition("/")[2], section.partition("\n")[0].removeprefix("# ")): section
    for name, path in pages().items()
    if name.startswith(("operations/", "reference/separate-processes", "reference/storage"))
    for section in re.split(r"^#{2,4} ", path.read_text(), flags=re.MULTILINE)
}
"""The text of each section, by page and heading."""


def sections_of(page: str, *headings: str) -> set[Section]:
    """The sections with these headings, or else all of the page's."""
    found = {(page, heading) for heading in headings} or {section for section in SECTIONS if section[0] == page}
    assert found
    assert found <= SECTIONS.keys()
    return found


CLUSTER = sections_of("cluster") | sections_of("membership")
CLUSTER |= sections_of("separate-processes", "Create", "Start", "Add or replace a member")
RECOVERY = sections_of("separate-processes", "Grow", "Add a standby", "Recover")
HOST_RECOVERY = sections_of("growing") | sections_of("disaster-recovery")
CLOCKS = sections_of("clocks") | sections_of("separate-processes", "Undo a time jump")
RELOADS = sections_of("reloading")
SINGLE_NODE = SECTIONS.keys() - CLUSTER - RECOVERY - HOST_RECOVERY - CLOCKS - RELOADS
"""Each of these sets of sections has its own test."""

PROGRAMS = "seriatim|systemctl|docker|runuser|chmod|chown|install|cp|mv|rm|ln|kill|pip|prlimit|sysctl|cpupower"
QUOTED_COMMAND = re.compile(rf"(?:{PROGRAMS}) .*")
INDENTED_BLOCK = re.compile(r"^    ```\w+\n.*?^    ```$", re.DOTALL | re.MULTILINE)
"""A block within a numbered step."""
STEP = re.compile(r"^\d+\. ", re.MULTILINE)


def shell_lines(text: str) -> Iterator[str]:
    """The commands of a shell block, without comments and line breaks."""
    lines = (" ".join(f" {line}".partition(" #")[0].split()) for line in text.replace("\\\n", " ").splitlines())
    return filter(None, lines)


def commands_of(page: str, heading: str) -> list[list[str]]:
    """The commands of each of a section's `bash` blocks."""
    return [list(shell_lines(text)) for language, text in BLOCK.findall(SECTIONS[page, heading]) if language == "bash"]


def outputs_of(page: str, heading: str) -> list[list[str]]:
    """The lines of each output that a section shows."""
    return [text.splitlines() for language, text in BLOCK.findall(SECTIONS[page, heading]) if language == "text"]


def lines_of(*sections: Section) -> list[str]:
    return [line for section in sections for block in commands_of(*section) for line in block]


def examples() -> Iterator[str]:
    """The instructions that test_page_examples.py runs, in a venue under `seriatim up`."""
    for block in (block for section in SECTIONS.values() for block in blocks(section)):
        if block.language == "sh":
            yield from (line for line in shell_lines(block.text) if line.split()[1] not in SLOW_COMMANDS)
        else:
            yield block.text


EXAMPLES = set(examples())
ROTATE_API_KEY = "seriatim admin api-key rotate admin new-api.key"
DIAGNOSES = (
    "seriatim doctor my-venue",
    "seriatim admin show my-venue/journal",
    "seriatim admin settings diff my-venue/venue.toml",
    "seriatim journal info my-venue/journal",
    "seriatim journal verify my-venue/journal",
)

TESTED_ELSEWHERE = {
    "seriatim cluster rotate-authority venue": (
        "cluster/test_certificate_changes.py::test_rotations_keep_the_leader_and_nodes_that_were_down_rejoin"
    ),
    **dict.fromkeys(
        lines_of(("cluster", "Three hosts"), ("cluster", "Admit clients"), ("membership", "Replace a member"))
        + lines_of(("journal", "On a cluster"))
        + [ROTATE_API_KEY, "seriatim cluster status my-venue", "seriatim cluster token my-venue"],
        "root/test_three_hosts.py::test_three_hosts_behind_firewalls_are_set_up_replaced_and_restored",
    ),
    **dict.fromkeys(DIAGNOSES, "root/test_page_examples.py::test_the_diagnoses_run_beside_a_venue"),
    "seriatim up my-cluster --nodes 3": (
        "tools/test_up.py::test_a_cluster_trades_restarts_its_killed_leader_and_continues_in_the_next_run"
    ),
    "seriatim drill power --every-flush": (
        "tools/drill/test_kill_and_power.py::test_no_failed_flush_loses_an_acknowledged_command"
    ),
    "seriatim drill power --nodes 3": (
        "tools/drill/test_failover.py::test_a_power_cut_of_all_members_loses_nothing_unless_they_do_not_sync"
    ),
    "seriatim drill failover --nodes 3 --kills 50 --json": (
        "tools/drill/test_failover.py::test_a_cluster_loses_nothing_in_a_drill_whose_checker_detects_each_kind_of_fault"
    ),
    "seriatim drill years --plot years.svg": (
        "tools/drill/test_years.py::test_clients_and_stores_equal_the_journal_after_a_restore_and_a_lost_disk"
    ),
    "seriatim bench path --nodes 3": (
        "tools/test_cluster_demo.py::test_the_path_benchmark_measures_a_cluster_beside_one_node"
    ),
    **dict.fromkeys(
        lines_of(("security", "Reused names")),
        "gateways/test_reused_names.py::test_one_command_enables_the_owners_that_a_restore_without_records_has_locked",
    ),
    **dict.fromkeys(
        ("seriatim service retire tally", "seriatim service admit totals"),
        "tools/test_service_commands.py::test_a_service_is_retired_and_admitted_by_its_name_and_user",
    ),
    "seriatim service skip tally 4711": "tools/test_service_commands.py::test_only_the_failed_input_is_skipped",
    "seriatim service rename tally totals": (
        "tools/test_service_commands.py::test_a_service_is_renamed_by_any_of_its_names"
    ),
    "seriatim doctor venue": ("tools/test_doctor.py::test_a_single_node_is_checked_before_its_start_and_while_it_runs"),
    "seriatim doctor 10.0.0.1 --key-file operator.key": (
        "cluster/test_doctor.py::test_a_laptop_checks_every_host_and_path_without_disturbing_them"
    ),
    "seriatim bench catch-up": (
        "tools/test_cluster_demo.py::test_the_leader_is_benchmarked_before_and_during_a_catch_up"
    ),
    "seriatim admin calendar assign equities 1": (
        "cluster/test_routine_changes.py::test_no_change_disconnects_another_client_or_loses_an_order"
    ),
    **{
        f"seriatim admin {command}": (
            "tools/admin/test_funds.py::test_own_rates_apply_and_a_bust_reports_the_deficits_that_it_leaves"
        )
        for command in (
            "asset define BTC --decimals 8",
            "fees set 1 --maker-fee 0 --taker-fee 0.1%",
            "funds deposit alice 1 BTC",
        )
    },
    "seriatim admin fix-session disconnect DESK": (
        "gateways/fix/test_sessions.py::test_an_operator_lists_disconnects_and_renumbers_a_session"
    ),
    **dict.fromkeys(
        ("seriatim admin api-key remove bot", "seriatim admin fix-client remove ACME"),
        "root/test_reload_procedures.py::test_each_change_is_made_on_three_members_and_disturbs_nobody_else",
    ),
}
"""Maps each command that needs its own venue or journal to the test that runs an equivalent command."""

CHANGES_THE_MACHINE = {
    *lines_of(*sections_of("running", "With systemd", "A single node", "Start and stop")),
    *lines_of(("separate-processes", "Units"), ("network", "Listening addresses")),
    "ln -sfT member-2/journal /var/lib/seriatim/journal",
    "install -D --mode 644 --backup deploy/cluster/options /etc/seriatim/options",
    "systemctl enable --now seriatim.target seriatim-{driver,member,recorder,marketdata,metrics}",
    *(f"systemctl {action} seriatim-host" for action in ("start", "stop", "reload")),
    "docker compose --file deploy/compose.cluster.yaml up --build",
    "docker compose --file deploy/compose.yaml up --build",
    "docker compose --file deploy/compose.yaml logs venue",
    "cpupower idle-set --disable-by-latency 10",
    "sysctl net.core.rmem_max=2097152",
}
"""Commands that need systemd, Docker or kernel settings. tests/deploy checks the units and the Compose file."""


def is_command_name(text: str) -> bool:
    """True for a `seriatim` command without operands or options, which a sentence only mentions."""
    program, *words = text.split()
    command: click.Command | None = cli
    for word in words:
        command = command.get_command(click.Context(command), word) if isinstance(command, click.Group) else None
    return program == "seriatim" and command is not None


def instructions(section: str) -> list[str]:
    """A section's shell lines, other code blocks and quoted commands, and its numbered steps as `N steps`."""
    found: list[str] = []
    section = INDENTED_BLOCK.sub(lambda block: textwrap.dedent(block[0]), section)
    for language, text in BLOCK.findall(section):
        if language != "text":
            found += shell_lines(text) if language in ("sh", "bash") else [text]
    prose = BLOCK.sub("", section)
    quoted = re.findall("`([^`]+)`", " ".join(prose.split()))
    found += [text for text in quoted if QUOTED_COMMAND.fullmatch(text) and not is_command_name(text)]
    if steps := STEP.findall(prose):
        found.append(f"{len(steps)} steps")
    return found


def unfollowed(
    followed: set[tuple[Section, str]], sections: Collection[Section], exempt: Collection[str] = ()
) -> list[tuple[Section, str]]:
    """Return the instructions of `sections` that are neither in `followed` or `exempt`, nor run by another test."""
    elsewhere = {*exempt, *EXAMPLES, *TESTED_ELSEWHERE, *CHANGES_THE_MACHINE}
    return [
        (section, instruction)
        for section in sorted(sections)
        for instruction in instructions(SECTIONS[section])
        if (section, instruction) not in followed and instruction not in elsewhere
    ]
