"""The parts of `seriatim up`: the venue file, the processes that it describes, and their reload."""
