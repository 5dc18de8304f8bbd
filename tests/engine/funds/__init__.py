"""Tests of balances, the funds check, fees and transfers."""
