"""Changes the settings files of running processes, and has the processes reload them."""
