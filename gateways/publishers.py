"""The publishers that a gateway follows, as the members of its cluster come and go."""

from collections.abc import Sequence

from seriatim._transport.discovery import addresses_of
from seriatim.cluster.clients import watch_of
from seriatim.cluster.file_watch import LiveView
from seriatim.config import IPC, ClientConfig
from seriatim.marketdata.settings import PublisherChannels, publishers_of


def market_source(
    channel: str, publishers: tuple[PublisherChannels, ...], venue: ClientConfig
) -> Sequence[PublisherChannels]:
    """Return the publishers to follow. Unless the settings name them, the result tracks those of the cluster."""
    watch = watch_of(venue)
    is_local = all(ingress.startswith(IPC) for ingress in venue.ingress_channels) and watch is None
    if is_local or channel != IPC or publishers != (publishers_of(watch.cluster) if watch else ()):
        return publishers or (PublisherChannels(channel),)
    local = () if publishers else (PublisherChannels(IPC),)
    return LiveView(lambda: (*local, *_cluster_publishers(venue)))


def _cluster_publishers(venue: ClientConfig) -> tuple[PublisherChannels, ...]:
    """The cluster file has precedence for each member that is reached at its address in that file."""
    watch = watch_of(venue)
    in_file = {
        member.id: PublisherChannels(member.market_channel, member.market_requests)
        for member in (watch.current().members if watch else ())
        if member.market_channel
    }
    chosen: dict[int, PublisherChannels] = {}
    for member_id, channel, requests, is_configured in addresses_of(venue).publishers:
        if member_id in in_file and (is_configured or not channel):
            chosen[member_id] = in_file[member_id]
        elif channel:
            chosen[member_id] = PublisherChannels(channel, requests or None)
    return tuple({each.channel: each for each in (chosen or in_file).values()}.values())
