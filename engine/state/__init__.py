"""The reference engine's state in plain Python, without matching logic. The rest of the product uses only its limits,
value types and checks of arguments.
"""
