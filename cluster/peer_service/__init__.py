"""The TCP service of each member and standby, and its client. It serves the status and copies of the journal, relays an
operator's requests, and accepts the connections of failure detectors.
"""
