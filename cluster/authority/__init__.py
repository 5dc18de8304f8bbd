"""A cluster's online certificate authority (docs/reference/certificates.md). Internal."""
