"""Prints the result of `seriatim bench bus`: a table for each part, with a column for each payload size."""

from typing import Any

from seriatim.tools.output import emit
from seriatim.tools.output.labels import LEAF_LABELS, flatten, human
from seriatim.tools.output.tables import console, plain_table, print_line

WORDS = LEAF_LABELS | {
    "seriatim": "Seriatim",
    "messages_per_second": "messages/s",
    "disk_bytes_per_message": "bytes on disk per message",
    "rtt_us": "round trip in µs",
    "loaded_latency_us": "latency under load in µs",
    "idle_under_load": "idle strategy under load",
    "idle_for_rtt": "idle strategy for round trips",
    "pipeline_depth": "pipeline depth",
    "times_peer": "Seriatim's rate / the peer's",
    "after_ack_us": "µs after the ack",
    "after_send_us": "µs after sending",
}


def show(result: dict[str, Any], as_json: bool) -> None:
    """Print the result as one line of JSON, or as tables."""
    if as_json:
        emit(result, as_json)
        return
    for part, fields in result["parts"].items():
        columns = {int(size): dict(flatten(each)) for size, each in fields.items() if size.isdecimal()}
        title = f"{part}, beside {fields['peer']}" if "peer" in fields else part
        table = plain_table("payload", *(f"{size_bytes:,} B" for size_bytes in columns), title=title)
        for key in next(iter(columns.values())):
            label = ", ".join(WORDS.get(word, word) for word in key.split("."))
            table.add_row(label, *(human(column[key]) for column in columns.values()))
        console.print(table)
        if reason := fields.get("peer_not_measured"):
            print_line(f"The peer was not measured: {reason}")
    emit({"machine": result["machine"]}, as_json)
