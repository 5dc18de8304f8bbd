"""Tests of the HTTP and WebSocket gateway, and of its page."""
