"""`seriatim journal seal` and `journal verify --seal`."""

import base64
import hashlib
import json
import shutil
import subprocess
from datetime import UTC, datetime
from pathlib import Path

import pyarrow
import pytest

from seriatim import engine, open_journal
from seriatim._core.ledger import Ledger
from seriatim.dataset.seal.keys import SigningKey
from seriatim.dataset.seal.sealing import describe_journal
from seriatim.dataset.seal.statement import parts
from seriatim.engine import command_body
from seriatim.journal import Block, JournalReader, Meta, verify
from seriatim.journal.format.block import HEADER_BYTES, crc32c
from seriatim.journal.format.layout import KEY, scan, segment_path, snapshot_path
from seriatim.journal.maintenance.backup import backup
from seriatim.journal.member import MEMBER_WAL_BYTES_MIN, create_member_journal, read_stored
from seriatim.journal.storage.preallocation import discard
from seriatim.journal.storage.segment import Segment
from seriatim.recorder.ledger import LedgerReplica
from seriatim.schemas import SCHEMA, NewOrder
from seriatim.schemas.dynamic import bundled_ir
from seriatim.tools.commands.journal.decode import CommandDecoder
from seriatim.tools.commands.journal.snapshot import write_snapshot
from seriatim.tools.commands.journal.state import journal_state
from seriatim.tools.drill.damage.originals import LAYOUTS, SEGMENT_BYTES, make_original, open_writer, write_files
from tests.command_line import error_of, output_of, run_main
from tests.dataset.written_venue import INSTRUMENTS, WrittenVenue
from tests.files import file_contents
from tests.golden.journals import HERE as GOLDEN
from tests.golden.journals import KEY as GOLDEN_KEY
from tests.golden.journals import NAMES, unpacked
from tests.journal.journal_chain import fill
from tests.waiting import TIMEOUT_S

RFC_8032_KEY = SigningKey(
    bytes.fromhex(
        "302e020100300506032b657004220420" + "9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60"
    )
)
"""The key of the RFC's first test vector."""
JOURNAL, SEAL, PRIVATE, PUBLIC = map(Path, ("journal", "day.seal", "seal.key", "seal.key.pub"))
needs_openssl = pytest.mark.skipif(shutil.which("openssl") is None, reason="needs openssl")


@pytest.fixture(scope="module")
def sealed(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A directory with a journal of 120 blocks in three segments, two snapshots, a key pair and a seal."""
    folder = tmp_path_factory.mktemp("sealed")
    write_files(folder / JOURNAL, make_original(tmp_path_factory.mktemp("made") / JOURNAL, LAYOUTS["format 1"]).files)
    output_of("keygen", "--seal", folder / PRIVATE)
    output_of("journal", "seal", folder / JOURNAL, folder / SEAL, "--signing-key", folder / PRIVATE)
    return folder


@pytest.fixture(autouse=True)
def in_a_copy(sealed: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(shutil.copytree(sealed, tmp_path / "copy"))


def problems(*options: object, folder: Path = JOURNAL, seal: Path = SEAL) -> list[str]:
    completed = run_main("journal", "verify", folder, "--seal", seal, "--public-key", PUBLIC, "--json", *options)
    report = json.loads(completed.stdout)
    assert completed.returncode == (0 if report["seal_holds"] and report["whole"] else 1)
    assert report["seal_holds"] == (not report["seal_problems"])
    return report["seal_problems"]


def blocks_of(folder: Path) -> list[bytes]:
    with JournalReader(folder) as reader:
        return [bytes(block.data) for block in reader]


def truncate(folder: Path) -> None:
    with Meta(folder) as meta:
        meta.set_first_segment(41)
    discard(segment_path(folder, 1))


def openssl(*arguments: object) -> subprocess.CompletedProcess[bytes]:
    return subprocess.run(["openssl", *map(str, arguments)], capture_output=True, check=False, timeout=TIMEOUT_S)


def change_an_order(folder: Path, index: int) -> None:
    """Change the price of a block's first order so that the block's CRC stays the same."""
    data = bytearray(blocks_of(folder)[index - 1])
    price = data.index(NewOrder.BLOCK_LENGTH.to_bytes(2, "little") + NewOrder.TEMPLATE_ID.to_bytes(2, "little")) + 16
    # XORing the 33-bit CRC-32C polynomial into the price leaves the CRC unchanged.
    change = (0x82F63B78 << 1 | 1).to_bytes(5, "little")
    data[price : price + 5] = bytes(a ^ b for a, b in zip(data[price : price + 5], change, strict=True))
    Block(data).check_crc()
    with Segment(folder, 1 + (index - 1) // 40 * 40) as segment, segment.environment.writing(len(data)) as transaction:
        transaction.put(KEY.pack(index), bytes(data))


def test_an_order_changed_within_its_checksum_passes_verify_but_breaks_the_seal():
    before, headers = journal_state(JOURNAL), [block[:HEADER_BYTES] for block in blocks_of(JOURNAL)]
    assert problems() == []
    change_an_order(JOURNAL, 20)
    assert [block[:HEADER_BYTES] for block in blocks_of(JOURNAL)] == headers
    assert verify(JOURNAL).is_intact
    assert journal_state(JOURNAL)["outcome_hash"] != before["outcome_hash"]
    assert problems() == ["blocks 19 to 20 differ from the sealed ones"]


def test_a_snapshot_of_a_changed_history_breaks_the_seal():
    forged = Path(shutil.copytree(JOURNAL, "forged"))
    change_an_order(forged, 20)
    for index in scan(forged).snapshots:
        snapshot_path(forged, index).unlink()
    write_snapshot(forged)
    shutil.copy(snapshot_path(forged, 120), JOURNAL)
    assert problems() == [f"{snapshot_path(JOURNAL, 120)} does not hold the state that the sealed blocks produce"]


def test_altered_positions_in_a_snapshot_break_the_seal():
    path = snapshot_path(JOURNAL, 80)
    with Meta(JOURNAL) as meta, LedgerReplica.load(path.read_bytes(), meta.cluster_id) as replica:
        replica.ledger = Ledger()
        replica.ledger.fill_gap(replica.release())
        path.write_bytes(replica.save(meta.cluster_id))
    assert problems() == [f"{path} does not hold the positions and fills that the sealed blocks produce"]


def test_an_added_override_or_a_changed_schema_breaks_the_seal():
    with Meta(JOURNAL) as meta:
        meta.put_skip(1_000_000, bytes(36))  # after the sealed commands
        assert problems() == []
        meta.put_skip(30, bytes(36))
        meta._put(b"schema/%05d" % SCHEMA.version, bundled_ir().replace(b"GoodTillCancel", b"GoodTillDancel"))
    expected = (
        f"schema version {SCHEMA.version} differs from the sealed one",
        "the override that skips seq 30 was added",
    )
    assert tuple(problems()) == expected


def test_a_seal_holds_for_a_grown_journal_a_backup_and_another_members_copy():
    backup(JOURNAL, Path("backup"))
    with Meta(JOURNAL) as meta:
        identity = {"cluster_id": meta.cluster_id, "member_id": 2, "members": (1, 2, 3)}
    sizes = {"segment_bytes": SEGMENT_BYTES, "wal_bytes": MEMBER_WAL_BYTES_MIN}
    create_member_journal(Path("member"), schema_ir=bundled_ir(), schema_version=SCHEMA.version, **identity, **sizes)
    with open_writer(Path("member")) as writer:  # one segment instead of three
        writer.append_stored([value for first in (1, 41, 81) for value in read_stored(JOURNAL, first, 1 << 30)])
    with open_writer(JOURNAL) as writer:
        writer.pack_blocks()
        fill(writer, 3)
        assert problems() == []
        result = json.loads(output_of("journal", "seal", JOURNAL, "--signing-key", PRIVATE, "--json"))
    assert problems(folder=Path("backup")) == problems(folder=Path("member")) == []
    assert (result["sealed_blocks"], result["seal"]) == (123, f"journal-{result['last_sealed_seq']}.seal")
    assert problems(seal=result["seal"]) == []
    assert problems(seal=result["seal"], folder=Path("backup")) == [
        "blocks 121 to 123 cannot be compared with the seal, because the journal ends with block 120"
    ]


def test_a_truncated_journal_needs_its_archive():
    backup(JOURNAL, Path("archive"))
    truncate(JOURNAL)
    (problem,) = problems()
    assert problem.startswith("blocks 1 to 40 cannot be compared")
    assert problems("--archive", "archive") == []
    segment_path(Path("archive"), 1).write_bytes(segment_path(Path("archive"), 1).read_bytes().ljust(1 << 20, b"\0"))
    change_an_order(Path("archive"), 20)
    assert problems("--archive", "archive") == ["blocks 19 to 20 differ from the sealed ones"]


def test_the_seal_of_a_truncated_journal_covers_the_snapshot_that_it_starts_from():
    truncate(JOURNAL)
    output_of("journal", "seal", JOURNAL, "late.seal", "--signing-key", PRIVATE)
    assert problems(seal=Path("late.seal")) == []
    snapshot_path(JOURNAL, 40).unlink()
    assert "snapshot from which a replay" in problems(seal=Path("late.seal"))[0]


def test_hiding_blocks_by_advancing_the_first_segment_breaks_the_seal():
    trades = len(pyarrow.table(open_journal(JOURNAL).trades))
    with Meta(JOURNAL) as meta:
        meta.set_first_segment(41)
    assert len(pyarrow.table(open_journal(JOURNAL).trades)) < trades
    assert problems()[0].startswith("blocks 1 to 40 cannot be compared")
    output_of("journal", "seal", JOURNAL, "late.seal", "--signing-key", PRIVATE)
    assert "\nblocks 41 120\n" in Path("late.seal").read_text()
    assert problems(seal=Path("late.seal")) == []


def test_the_history_before_a_sealed_snapshot_must_lead_to_it():
    longer, late = Path(shutil.copytree(JOURNAL, "longer")), Path("late.seal")
    truncate(JOURNAL)
    snapshot_path(JOURNAL, 40).unlink()
    output_of("journal", "seal", JOURNAL, late, "--signing-key", PRIVATE)
    assert problems(folder=longer, seal=late) == []
    snapshot_path(longer, 40).rename(snapshot_path(JOURNAL, 40))
    assert problems(seal=late) == []
    change_an_order(longer, 20)
    assert problems(folder=longer, seal=late) == ["the earlier blocks and snapshots do not produce the sealed snapshot"]


def test_an_archive_is_checked_even_where_it_overlaps_the_journal():
    archive = Path(shutil.copytree(JOURNAL, "archive"))
    truncate(JOURNAL)
    change_an_order(archive, 60)
    with Meta(archive) as meta:
        meta.put_skip(30, bytes(36))
    assert problems("--archive", archive) == [
        "archive: blocks 41 to 120 differ from the journal's",
        "archive: the override that skips seq 30 was added",
    ]


def test_an_added_schema_does_not_change_how_a_sealed_command_is_shown():
    order = bytearray(command_body(engine.NewOrder(1, 1, engine.Side.BUY, 1, 100)))
    order[6:8] = (SCHEMA.version - 1).to_bytes(2, "little")  # from a client of the previous release
    before, renamed = CommandDecoder(JOURNAL).message(bytes(order)), bundled_ir().replace(b"Buy", b"Bye")
    with Meta(JOURNAL) as meta:
        meta.add_schema(SCHEMA.version + 1, renamed)
        assert (problems(), CommandDecoder(JOURNAL).message(bytes(order)).as_json()) == ([], before.as_json())
        meta.add_schema(SCHEMA.version - 1, renamed)
        assert problems() == [f"schema version {SCHEMA.version - 1} was added"]


def test_a_different_or_damaged_journal_fails_and_a_damaged_one_cannot_be_sealed(tmp_path: Path):
    assert "is for journal" in problems(folder=unpacked("wal", tmp_path))[0]
    segment_path(JOURNAL, 41).unlink()
    assert problems() == ["blocks 41 to 80 cannot be compared with the seal, because some are damaged"]
    assert "missing" in error_of("journal", "seal", JOURNAL, "new.seal", "--signing-key", PRIVATE)
    assert not Path("new.seal").exists()


def test_any_change_to_the_seal_or_another_key_is_noticed():
    text = SEAL.read_text()
    lines = text.splitlines(keepends=True)
    for changed in (text.replace("blocks 1 120", "blocks 1 100"), "".join(lines[:-1]), "".join(lines[:9] + lines[10:])):
        SEAL.write_text(changed)
        assert "signature does not" in problems()[0]
    SEAL.write_text(text)
    PRIVATE.unlink()
    PUBLIC.unlink()
    output_of("keygen", "--seal", PRIVATE)
    assert "this public key" in problems()[0]


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_seal_and_a_key_survive_being_saved_on_windows(encoding: str):
    for path in (SEAL, PUBLIC):
        path.write_text(path.read_text() + "\n", encoding=encoding, newline="\r\n")
    assert problems() == []


def test_a_file_of_the_wrong_kind_is_reported_and_nothing_is_overwritten():
    output_of("keygen", "venue.key")
    before, seal = file_contents(Path()), ("journal", "seal", JOURNAL, "new.seal", "--signing-key")
    assert PRIVATE.stat().st_mode & 0o777 == 0o600
    assert "is a public key" in error_of(*seal, PUBLIC)
    assert "seriatim keygen --seal" in error_of(*seal, "venue.key")
    assert "is a private key" in error_of("journal", "verify", JOURNAL, "--seal", SEAL, "--public-key", PRIVATE)
    assert "is not a seal" in error_of("journal", "verify", JOURNAL, "--seal", PUBLIC, "--public-key", PUBLIC)
    assert "require each other" in error_of("journal", "verify", JOURNAL, "--seal", SEAL, code=2)
    assert "never overwritten" in error_of("journal", "seal", JOURNAL, SEAL, "--signing-key", PRIVATE, code=2)
    assert "never overwritten" in error_of("keygen", "--seal", PRIVATE)
    assert file_contents(Path()) == before


def tree_hash(leaves: list[bytes]) -> bytes:
    """The Merkle tree hash as defined in RFC 9162, section 2.1.1."""
    if len(leaves) == 1:
        return hashlib.sha256(b"\0" + leaves[0]).digest()
    split = 1 << (len(leaves) - 1).bit_length() - 1
    return hashlib.sha256(b"\1" + tree_hash(leaves[:split]) + tree_hash(leaves[split:])).digest()


@pytest.mark.parametrize("name", NAMES)
def test_the_merkle_root_of_each_released_journal_follows_rfc_9162(name: str, tmp_path: Path):
    journal = unpacked(name, tmp_path)
    statement = describe_journal(journal, RFC_8032_KEY.public_key, datetime.now(UTC), GOLDEN_KEY)
    assert statement.root == tree_hash(blocks_of(journal)).hex()


def test_the_parts_cover_the_blocks_with_at_most_64_equal_subtrees():
    sizes = {count: [len(part) for part in parts(range(7, 7 + count))] for count in (1, 64, 65, 128, 129)}
    assert sizes == {1: [1], 64: [1] * 64, 65: [2] * 32 + [1], 128: [2] * 64, 129: [4] * 32 + [1]}


def test_the_golden_seal_is_reproduced_and_holds_without_the_operators_key(tmp_path: Path):
    journal, golden = unpacked("fsync", tmp_path), GOLDEN / "fsync.seal"
    statement = describe_journal(journal, RFC_8032_KEY.public_key, datetime(2026, 1, 1, tzinfo=UTC), GOLDEN_KEY)
    assert statement.signed(RFC_8032_KEY) == golden.read_text()
    assert statement.skips
    public_key = bytes.fromhex(
        "302a300506032b6570032100d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a"
    )
    PUBLIC.write_text(f"-----BEGIN PUBLIC KEY-----\n{base64.b64encode(public_key).decode()}\n-----END PUBLIC KEY-----")
    write_snapshot(journal, key=GOLDEN_KEY)
    assert problems(folder=journal, seal=golden) == []
    with Meta(journal) as meta:
        meta.put_skip(seq := min(statement.skips), crc32c(0, b"another").to_bytes(36, "little"))
    assert problems(folder=journal, seal=golden) == [f"the override that skips seq {seq} was changed"]


@needs_openssl
def test_openssl_checks_the_signature_as_the_manual_says():
    page = (Path(__file__).parents[2] / "docs/internals/seal-format.md").read_text()
    script = page.partition("```bash\n")[2].partition("```")[0].replace("monday.seal", str(SEAL))
    completed = subprocess.run(["sh", "-ec", script], capture_output=True, text=True, check=False, timeout=TIMEOUT_S)
    assert (completed.returncode, completed.stdout) == (0, "Signature Verified Successfully\n")
    fingerprint = hashlib.sha256(openssl("pkey", "-in", PRIVATE, "-pubout", "-outform", "DER").stdout).hexdigest()
    assert f"\nkey {fingerprint}\n" in SEAL.read_text()
    SEAL.write_text(SEAL.read_text().replace("blocks 1 120", "blocks 1 121"))
    assert subprocess.run(["sh", "-ec", script], capture_output=True, check=False, timeout=TIMEOUT_S).returncode == 1


@needs_openssl
def test_keys_made_by_openssl_work_if_they_are_ed25519():
    seal = "journal", "seal", JOURNAL, "new.seal", "--signing-key", PRIVATE
    openssl("genpkey", "-algorithm", "x25519", "-out", PRIVATE)
    assert "is not an Ed25519 key" in error_of(*seal)
    openssl("genpkey", "-algorithm", "ed25519", "-aes256", "-pass", "pass:secret", "-out", PRIVATE)
    assert "is encrypted" in error_of(*seal)
    openssl("genpkey", "-algorithm", "ed25519", "-out", PRIVATE)
    openssl("pkey", "-in", PRIVATE, "-pubout", "-out", PUBLIC)
    output_of(*seal)
    assert problems(seal=Path("new.seal")) == []


@pytest.mark.parametrize(("order_id", "request_id", "differs"), [(b"A", b"N", False), (b"B", b"M", True)])
def test_fix_orders_are_compared_but_not_the_memory_of_requests(order_id: bytes, request_id: bytes, differs: bool):
    """Release 0.3.0 does not remember mass cancels, and its snapshots must not break a seal."""

    def replayed(folder: Path, order_id: bytes, request_id: bytes) -> LedgerReplica:
        venue, replica = WrittenVenue(folder), LedgerReplica()
        with venue.epoch():
            venue.log_on(1, name="FIX.4.4:DESK")
            venue.send(1, INSTRUMENTS[0])
            venue.send(1, engine.MassCancel(), b"11=%b\x01" % request_id)
            venue.send(1, engine.NewOrder(1, 1, engine.Side.BUY, 1, 1), b"11=first\x01")
            venue.send(1, engine.ReplaceOrder(2, 1, 1, 2), b"11=%b\x01" % order_id)
        for block in blocks_of(folder):
            replica.apply(block)
        return replica

    with replayed(Path("one"), b"A", b"M") as one, replayed(Path("other"), order_id, request_id) as other:
        assert one.ledger.checkpoint(1) != other.ledger.checkpoint(1)
        assert one.has_other_ledger_than(other) == differs
