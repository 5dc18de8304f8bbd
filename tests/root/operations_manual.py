"""Finds the instructions in the operations manual, so that a test can show that it has followed all of them."""

import re
import textwrap
from collections.abc import Collection, Iterator

from page_reader import BLOCK, pages

SECTIONS = {
    (name.partition("/")[2], section.partition("\n")[0].removeprefix("# ")): section
    for name, path in pages().items()
    if name.startswith(("operations/", "reference/separate-"))
    for section in re.split(r"^#{2,4} ", path.read_text(), flags=re.MULTILINE)
}
"""The text of each section, by page and heading."""

OWN_TESTS = {
    "calendars",
    "venue-file",
    "reloading",
    "cluster",
    "membership",
    "growing",
    "disaster-recovery",
    "clocks",
    "services",
    "separate-processes",
    "separate-recovery",
}
"""The pages that have their own tests; test_procedures.py covers the rest."""

PROGRAMS = "seriatim|systemctl|docker|runuser|chmod|chown|install|cp|mv|rm|ln|kill|pip|prlimit|sysctl|cpupower"
QUOTED_COMMAND = re.compile(rf"(?:{PROGRAMS}) .*")
COMMAND_NAME = re.compile(r"seriatim( (admin|journal|cluster|drill|bench|gateway|service))?( user)? [a-z]+")
"""A command without operands or options, which a sentence only mentions."""
INDENTED_BLOCK = re.compile(r"^    ```\w+\n.*?^    ```$", re.DOTALL | re.MULTILINE)
"""A block within a numbered step."""
STEP = re.compile(r"^\d+\. ", re.MULTILINE)


def shell_lines(text: str) -> Iterator[str]:
    """The commands of a shell block, without comments and line breaks."""
    lines = (" ".join(line.partition(" #")[0].split()) for line in text.replace("\\\n", " ").splitlines())
    return filter(None, lines)


GUIDE = [list(shell_lines(text)) for _, text in BLOCK.findall(SECTIONS["cluster", "Three hosts"])]
"""The commands for the first host, for each other host, and for any host."""

TESTED_ELSEWHERE = {
    "seriatim cluster rotate-authority my-venue": (
        "cluster/test_certificate_changes.py::test_rotations_keep_the_leader_and_nodes_that_were_down_rejoin"
    ),
    **dict.fromkeys(
        (line for block in GUIDE for line in block),
        "root/test_three_hosts.py::test_three_hosts_behind_firewalls_trade_after_two_commands_each",
    ),
    "seriatim up my-venue --keep 20 --keep-days 30 --archive my-archive": (
        "tools/test_up.py::test_a_venue_trades_survives_a_node_crash_and_leaves_nothing_running"
    ),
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
    **{
        f"seriatim cluster {command}": (
            "cluster/test_hosts.py::test_a_standby_joins_and_a_member_that_lost_its_disk_is_replaced"
        )
        for command in ("token cluster.toml", "join venue TOKEN", "join venue TOKEN --replace 3")
    },
    **dict.fromkeys(
        (f"seriatim admin settings {command}" for command in ("show", "diff venue.toml", "apply venue.toml")),
        "tools/admin/test_settings.py::test_a_conflict_is_reported_everywhere_until_apply_decides",
    ),
    **dict.fromkeys(
        ("seriatim admin funds show", *shell_lines(BLOCK.findall(SECTIONS["security", "Reused names"])[0][1])),
        "gateways/test_reused_names.py::test_one_command_enables_the_owners_that_a_restore_without_records_has_locked",
    ),
    "seriatim service retire NAME": (
        "tools/test_service_commands.py::test_a_service_is_retired_and_admitted_by_its_name_and_user"
    ),
    BLOCK.findall(SECTIONS["security", "Rights per topic"])[0][1]: (
        "cluster/test_topic_settings.py::test_a_command_that_withdraws_the_role_deletes_the_lists_also_from_a_file"
    ),
    "seriatim doctor my-venue": (
        "tools/test_doctor.py::test_a_single_node_is_checked_before_its_start_and_while_it_runs"
    ),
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
    **{
        f"seriatim admin {command}": (
            "root/test_reload_procedures.py::test_each_change_is_made_on_three_members_and_disturbs_nobody_else"
        )
        for command in ("reload", "api-key remove bot", "fix-client remove ACME", "operator-key revoke-old")
    },
}
"""Maps each command that needs its own venue or journal to the test that runs an equivalent command."""

CHANGES_THE_MACHINE = {
    *shell_lines(BLOCK.findall(SECTIONS["running", "With systemd"])[0][1]),  # tests/deploy/clean_root.py runs these
    "ln -sfT member-2/journal /var/lib/seriatim/journal",
    "install -D --mode 644 --backup deploy/cluster/options /etc/seriatim/options",
    "systemctl enable --now seriatim.target seriatim-{driver,member,recorder,marketdata,metrics}",
    "systemctl enable --now seriatim.target seriatim-host",
    "systemctl reload",
    "docker compose --file deploy/compose.cluster.yaml up --build",
    "docker compose --file deploy/compose.yaml up --build",
    "docker compose --file deploy/compose.yaml logs venue",
    "cpupower idle-set --disable-by-latency 10",
    "sysctl net.core.rmem_max=2097152",
    *shell_lines(BLOCK.findall(SECTIONS["network", "Listening addresses"])[0][1]),
}
"""Commands that need systemd, Docker or kernel settings. tests/deploy checks the units and the Compose file."""


def instructions(section: str) -> list[str]:
    """A section's shell lines, other code blocks and quoted commands, and its numbered steps as `N steps`."""
    found: list[str] = []
    section = INDENTED_BLOCK.sub(lambda block: textwrap.dedent(block[0]), section)
    for language, text in BLOCK.findall(section):
        if language != "text":
            found += shell_lines(text) if language in ("sh", "bash") else [text]
    prose = BLOCK.sub("", section)
    quoted = re.findall("`([^`]+)`", " ".join(prose.split()))
    found += [text for text in quoted if QUOTED_COMMAND.fullmatch(text) and not COMMAND_NAME.fullmatch(text)]
    if steps := STEP.findall(prose):
        found.append(f"{len(steps)} steps")
    return found


def unfollowed(
    followed: set[tuple[tuple[str, str], str]],
    *,
    of_cluster: bool,
    pages: Collection[str] = ("cluster",),
    exempt: Collection[str] = TESTED_ELSEWHERE,
) -> list[tuple[tuple[str, str], str]]:
    """Return the instructions that are not in `followed`, `exempt` or `CHANGES_THE_MACHINE`.

    With `of_cluster` only `pages` are searched; otherwise all pages except `OWN_TESTS`.
    """
    return [
        (section_key, instruction)
        for section_key, section in SECTIONS.items()
        for instruction in instructions(section)
        if (section_key[0] in pages if of_cluster else section_key[0] not in OWN_TESTS)
        and (section_key, instruction) not in followed
        and instruction not in (*exempt, *CHANGES_THE_MACHINE)
    ]
