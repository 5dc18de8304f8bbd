"""Tests of `seriatim journal`."""
