"""Tests of `seriatim bench`."""
