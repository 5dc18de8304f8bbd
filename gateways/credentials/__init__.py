"""Keeps the API keys and FIX clients of a gateway in step with its cluster. Internal."""
