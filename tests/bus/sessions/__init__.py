"""Tests of sessions, authentication and permissions."""
