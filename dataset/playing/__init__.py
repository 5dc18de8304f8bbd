"""Plays a journal into a live venue. `dataset/src/play/` turns the recorded events into commands."""
