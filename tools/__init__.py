"""The `seriatim` command line. `commands` has those that run and operate a venue; they import none of the others.

`bench`, `demo`, `drill`, `flow` and `sim` are the commands that measure and test Seriatim itself, with the helpers
`load`, `network`, `synthetic` and `traders`. `testing` is the pytest plugin. All share `options` and `output`.
"""
