"""The market data feed of a simulated venue: a publisher beside each member, and a lossy network."""
