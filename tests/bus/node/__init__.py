"""Tests of the node process and its media driver."""
