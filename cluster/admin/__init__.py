"""The operator's commands: they create, change and recover a cluster."""
