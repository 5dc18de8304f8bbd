"""Tests of the matching rules."""
