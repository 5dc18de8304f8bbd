"""Process lifecycle of a command: signals, parent death, systemd notification and scratch directories."""
