"""Runs `seriatim` commands as supervised child processes, for `seriatim up`, the demo, benchmarks, drills and tests."""
