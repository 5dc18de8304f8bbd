"""Creates the hosts of a cluster, and admits them by token (docs/operations/cluster.md). Internal."""
