"""Tests of the gRPC gateway."""
