"""Seals: signed proofs of a journal's contents. docs/internals/seal-format.md specifies them."""
