"""The settings that a cluster holds in its log (docs/internals/cluster-settings.md). Internal."""
