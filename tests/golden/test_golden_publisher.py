"""Publisher snapshots of each format, taken after block 400 of the journal `halts`. Later blocks bust earlier
trades.
"""

import hashlib
import lzma
import struct
from pathlib import Path

import pytest

from seriatim.journal import JournalReader
from seriatim.marketdata import MarketReplica
from seriatim.schemas import SCHEMA
from tests.golden.journals import HERE, unpacked

NEXT_NUMBER = 747
PACKETS_SHA256 = "ec57034e5a12afca3f7fd95f32662b70d57798ffae08666186bde5a81fee9979"
"""The hash of the packets after block 400, as the release that wrote format 1 published them."""


def as_schema_6(data: bytes) -> bytes:
    """Give each message header the schema version with which the golden files were written."""
    return data.replace(struct.pack("<2H", 5301, SCHEMA.version), struct.pack("<2H", 5301, 6))


def without_book_crc(snapshot: bytes) -> bytes:
    before, _, after = snapshot.partition(b"BOOK")
    return before + after[4:]


@pytest.mark.parametrize("version", [1, 2])
def test_a_publishers_snapshot_continues_with_the_packets_that_were_published(version: int, tmp_path: Path):
    snapshot = lzma.decompress((HERE / f"publisher-{version}.xz").read_bytes())
    assert snapshot[8] == version
    with JournalReader(unpacked("halts", tmp_path)) as reader:
        cluster_id = reader.meta.cluster_id
        with MarketReplica.load(snapshot, cluster_id) as loaded:
            saved = loaded.save(cluster_id)
        assert (without_book_crc(as_schema_6(saved)) == without_book_crc(snapshot)) == (version == 2)
        with MarketReplica.load(saved, cluster_id) as market:
            reader.seek(401)
            packets = b"".join(market.apply_with_packets(block.data).data.tobytes() for block in reader)
            assert (market.next_number, hashlib.sha256(as_schema_6(packets)).hexdigest()) == (
                NEXT_NUMBER,
                PACKETS_SHA256,
            )
