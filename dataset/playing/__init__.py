"""Plays a journal into a live venue. `dataset/src/play.rs` turns the recorded events into commands."""
