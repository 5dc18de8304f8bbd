"""The commands that run and operate a venue. Each is the `command` of the module or package with its name."""
