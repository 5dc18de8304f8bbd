"""Tests of `seriatim admin`."""
