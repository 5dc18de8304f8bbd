"""The measurements of `seriatim doctor` (docs/operations/network.md). Internal."""
