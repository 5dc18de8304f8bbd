"""A seeded model of three hosts that edit, reload and crash. See `__main__`."""
