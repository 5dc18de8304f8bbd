"""The journal's files: LMDB segments, the write-ahead log, metadata, locks and readers' claims."""
