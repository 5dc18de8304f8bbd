"""Runs users' services on a simulated venue, injects their faults and checks their outputs."""
