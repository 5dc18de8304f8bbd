"""An independent model of a backtest's fills. It reads the source file, and shares no code with the product.

`source_files` parses the formats, `recording` follows the exchange's book, `steps` finds the aggressors, and `fills`
matches a program's orders with them. `comparison` sends the same random orders through `seriatim.backtest`.
"""
