"""Tests of the `seriatim` command."""
