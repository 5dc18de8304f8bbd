"""A cluster: three or five members that replicate the log with Raft."""
