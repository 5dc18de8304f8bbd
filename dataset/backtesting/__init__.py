"""Backtests: a program run against a recorded journal, and its results."""
