"""Tests of `seriatim drill`."""
