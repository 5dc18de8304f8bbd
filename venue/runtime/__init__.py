"""Process lifecycle of a command: signals, parent death, readiness reports and scratch directories."""
