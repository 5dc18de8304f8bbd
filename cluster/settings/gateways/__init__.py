"""The API keys and FIX clients."""
