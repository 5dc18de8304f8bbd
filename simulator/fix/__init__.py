"""FIX gateways in a simulated venue, and their clients' connections. `src/` runs the production order entry loop."""
