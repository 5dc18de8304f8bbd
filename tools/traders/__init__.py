"""One trader per protocol, for the drills and the tests. They ride through outages as the guides describe."""
