"""Injects network faults, for the drills, the pytest plugin and the tests.

`namespaces` gives each host a network namespace, and needs privileges. `loopback` relays single ports, and needs none.
"""
