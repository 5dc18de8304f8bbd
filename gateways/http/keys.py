"""API keys and their scopes. A gateway stores only their hashes."""

from seriatim.auth._api_keys import HASH_DIGITS, SECRET_BYTES, ApiKey, Scope, hash_of, new_secret, toml_key

__all__ = ["HASH_DIGITS", "SECRET_BYTES", "ApiKey", "Scope", "hash_of", "new_secret", "toml_key"]
