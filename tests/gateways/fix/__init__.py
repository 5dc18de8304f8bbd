"""Tests of the FIX gateway and client."""
