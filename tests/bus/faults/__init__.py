"""Tests that crash processes, or make disks, memory and clocks fail."""
