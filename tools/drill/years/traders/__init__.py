"""The drill's clients. Each keeps its position from the fills that it receives, and recovers as its guide describes."""
