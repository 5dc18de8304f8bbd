"""The sequencer: one log of all commands, the node that writes it, and the replicas that read it."""

from seriatim._aliases import add_aliases

add_aliases(globals())
