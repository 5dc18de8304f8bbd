"""Runs a publisher on a journal of `Members`, and returns its state."""

from seriatim.marketdata import MarketReplica, Publisher, PublisherConfig
from seriatim.marketdata.settings import feed_of
from tests.cluster.member_journals import BLOCKS, KEY, Members


def config(members: Members, member: int) -> PublisherConfig:
    journal = members.journal(member)
    folder = journal.parent
    settings = {"aeron_dir": str(folder / "no-driver"), "key": KEY, "segment_bytes": 1 << 20, "cluster": members.file}
    return PublisherConfig(journal=journal, log=folder / "public", **settings)


def publish(settings: PublisherConfig) -> bytes:
    """Catch up, take a snapshot, and return the heartbeat, the books with their statistics, and the bars."""
    with Publisher(settings) as publisher:
        publisher.catch_up()
        publisher.snapshots.take(market := publisher._market)
        return state_of(market)


def state_of(market: MarketReplica) -> bytes:
    return market.heartbeat().data.tobytes() + market.snapshot(0).data.tobytes() + market.price_history()


def state_from_the_start(members: Members) -> bytes:
    with MarketReplica(feed_of(members.cluster.cluster_id)) as market:
        for block in members.log:
            market.apply_with_packets(block)
        return state_of(market)


def store_truncated(members: Members, member: int) -> None:
    members.store(member, BLOCKS)
    members.truncate(member, 21, 25)
