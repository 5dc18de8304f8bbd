//! A link's directory of members: the configured channels, and those that the members advertise.
//!
//! Any member adds addresses. One is forgotten only after a leader and all connected followers have omitted it for a
//! while, so a lagging member cannot take a newer one away. Configured channels are never forgotten. They take
//! precedence over a member's advertised channel, which may be unreachable from behind a NAT.

mod channel;
pub(crate) mod subscription;

use crate::config::{Config, MS_NS};
use crate::connector::ELECTION_NS;
use crate::handshake::Handshake;
use crate::transport::Endpoint;
use channel::{endpoint, has_same_endpoint, with_parameters_of};
use sequencer::node::addresses::{AddressList, MemberAddresses};

/// Interval of the checks for outdated addresses. Until the first, configured channels may reveal their members' ids.
const CHECK_INTERVAL_NS: i64 = 500 * MS_NS;
/// Consecutive checks after which an address is outdated.
const ABSENCES_MAX: u32 = 10;
/// Maximum number of advertised addresses: the old and the new ones of a full cluster.
const ADVERTISED_MAX: usize = 14;

/// A link's knowledge of its venue, for the program's other connections.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Addresses {
    /// One ingress channel of each member, or that of a single node.
    pub members: Vec<String>,
    /// The channels of the recorders.
    pub recorders: Vec<String>,
    /// The advertised channels, each with true if the link reaches that member over a configured channel.
    pub advertised: Vec<(MemberAddresses, bool)>,
    /// The ingress channel of the last known leader.
    pub leader: Option<String>,
    /// The channel of its recorder.
    pub leaders_recorder: Option<String>,
    /// True if the venue is known to be a cluster.
    pub is_cluster: bool,
    /// True while the link expects a first list of addresses.
    pub is_pending: bool,
}

/// An ingress channel. Its index is that of its [`Endpoint::Member`].
#[derive(Default)]
struct Route {
    /// Empty if the index is free.
    channel: String,
    is_configured: bool,
    /// The id of the member that was last seen or advertised there, or 0.
    member: u64,
    /// True once it has led to this cluster. An advertised address may belong to another venue in the client's network.
    is_verified: bool,
    /// True if that member has changed its advertised address, so that this one has no precedence.
    has_moved: bool,
    /// True while that member responds on it.
    is_live: bool,
    /// True if it is tried only while no leader is found.
    is_spare: bool,
    /// For a configured channel: the checks at which it was silent although all members responded.
    absences: u32,
}

struct Advertised {
    addresses: MemberAddresses,
    /// The checks since a connected member has listed it.
    absences: u32,
}

#[derive(Default)]
pub(crate) struct Directory {
    configured_members: Vec<String>,
    configured_recorders: Vec<String>,
    /// True if the link subscribes to the addresses.
    pub is_learning: bool,
    learns_recorders: bool,
    /// The cluster's id, once a member has sent its list.
    pub cluster: Option<[u8; 16]>,
    /// Oldest first.
    advertised: Vec<Advertised>,
    /// The position of the client's network among each member's ingress channels.
    network: usize,
    routes: Vec<Route>,
    /// True if [`Directory::update_routes`] is due.
    pub has_changed: bool,
    has_response: bool,
    has_checked: bool,
    next_check_ns: i64,
    /// The last time at which the link had a leader, or was opened.
    pub connected_ns: i64,
}

impl Directory {
    pub fn new(config: &Config) -> Self {
        let route = |channel: &String| Route { channel: channel.clone(), is_configured: true, ..Route::default() };
        let mut directory = Self { routes: config.members.iter().map(route).collect(), ..Self::default() };
        directory.configure(config);
        directory
    }

    /// Replaces the configured channels. A client over IPC stays off the network, where it may lack encryption.
    pub fn configure(&mut self, config: &Config) {
        self.configured_members.clone_from(&config.members);
        self.configured_recorders.clone_from(&config.recorder_channels);
        self.is_learning = !config.key.is_empty() && config.members.iter().any(|channel| endpoint(channel).is_some());
        (self.learns_recorders, self.has_changed) = (config.learns_recorders, true);
    }

    /// Reads the news of the link's connections. `in_use` is the endpoint of the active one.
    pub fn observe<'a>(
        &mut self,
        handshakes: impl Iterator<Item = &'a mut Handshake>,
        in_use: Option<Endpoint>,
        now_ns: i64,
    ) {
        let (is_check_due, mut has_leaders_list) = (self.cluster.is_some() && now_ns >= self.next_check_ns, false);
        self.routes.iter_mut().for_each(|route| route.is_live = false);
        for handshake in handshakes.filter(|handshake| handshake.nonce.is_some()) {
            let (Endpoint::Member(index), subscription) = (handshake.endpoint, &mut handshake.addresses) else {
                continue;
            };
            let is_leader = in_use == Some(handshake.endpoint);
            let before = (self.has_response, self.routes[index].is_verified, self.routes[index].member);
            self.has_response |= subscription.has_response || !subscription.is_supported;
            if let (true, Some(list)) = (std::mem::take(&mut subscription.is_unread), &subscription.list) {
                self.add(list, self.routes[index].is_configured && (is_leader || in_use.is_none()), now_ns);
            }
            let list = subscription.list.as_ref().filter(|list| Some(list.cluster) == self.cluster);
            let (member, route) = (list.map_or(handshake.member, |list| list.sender), &mut self.routes[index]);
            route.is_verified |= list.is_some() || !subscription.is_supported && member == route.member;
            route.is_live = member != 0 && (route.is_configured || route.is_verified);
            if route.is_live {
                (route.member, route.absences) = (member, 0);
            }
            self.has_changed |= before != (self.has_response, route.is_verified, route.member);
            if let Some(list) = list.filter(|_| is_check_due) {
                has_leaders_list |= is_leader;
                let listed = self.advertised.iter_mut().filter(|known| list.members.contains(&known.addresses));
                listed.for_each(|known| known.absences = 0);
            }
        }
        if matches!(in_use, Some(Endpoint::Member(_))) {
            self.connected_ns = now_ns;
        }
        if is_check_due {
            self.next_check_ns = now_ns + CHECK_INTERVAL_NS;
            self.has_changed |= !std::mem::replace(&mut self.has_checked, true);
        }
        if has_leaders_list {
            self.expire();
        }
    }

    /// Adds a member's list. That of another cluster is ignored, unless it `may_change_cluster`.
    fn add(&mut self, list: &AddressList, may_change_cluster: bool, now_ns: i64) {
        if self.cluster != Some(list.cluster) {
            if self.cluster.is_some() && !may_change_cluster {
                return;
            }
            (self.cluster, self.next_check_ns) = (Some(list.cluster), now_ns + CHECK_INTERVAL_NS);
            self.advertised.clear();
        }
        for addresses in list.members.iter().take(ADVERTISED_MAX) {
            if let Some(known) = self.advertised.iter_mut().find(|known| known.addresses == *addresses) {
                known.absences = 0;
                continue;
            }
            if self.advertised.len() == ADVERTISED_MAX {
                let oldest = self.advertised.iter().position(|known| !list.members.contains(&known.addresses));
                self.advertised.remove(oldest.unwrap_or(0));
            }
            let has_moved = self.addresses_of(addresses.member).is_some_and(|old| old.ingress != addresses.ingress);
            for route in &mut self.routes {
                if route.is_in(addresses) {
                    (route.member, route.absences, route.has_moved) = (addresses.member, 0, false);
                } else if route.member == addresses.member {
                    route.has_moved |= has_moved;
                }
            }
            let is_configured = |channel| self.configured_members.iter().any(|own| has_same_endpoint(own, channel));
            self.network = addresses.ingress.split(' ').position(is_configured).unwrap_or(self.network);
            self.advertised.push(Advertised { addresses: addresses.clone(), absences: 0 });
            self.has_changed = true;
        }
    }

    /// Forgets outdated addresses, and retires the configured channels that lead to no member.
    fn expire(&mut self) {
        let Self { advertised, routes, has_changed, .. } = self;
        advertised.retain_mut(|known| {
            known.absences += 1;
            *has_changed |= known.absences > ABSENCES_MAX;
            known.absences <= ABSENCES_MAX
        });
        let responds = |member| routes.iter().any(|route| route.is_live && route.member == member);
        if !advertised.iter().all(|known| responds(known.addresses.member)) {
            return;
        }
        for route in routes.iter_mut().filter(|route| route.is_configured && !route.is_live && !route.is_retired()) {
            route.absences += u32::from(!advertised.iter().any(|known| route.is_in(&known.addresses)));
            if route.is_retired() {
                (route.member, *has_changed) = (0, true);
            }
        }
    }

    /// Adds and removes routes, and returns their channels by index. Those of the `kept` endpoints stay.
    pub fn update_routes(&mut self, kept: [Option<Endpoint>; 2]) -> Vec<String> {
        self.has_changed = false;
        let mut wanted: Vec<_> = self.configured_members.iter().map(|channel| (channel.clone(), 0)).collect();
        for Advertised { addresses, .. } in self.advertised.iter().rev() {
            let mut channels = addresses.ingress.split(' ');
            let channel = channels.clone().nth(self.network).or(channels.next()).unwrap_or_default();
            if endpoint(channel).is_some() && !wanted.iter().any(|(other, _)| has_same_endpoint(other, channel)) {
                wanted.push((adapted(channel, &self.configured_members), addresses.member));
            }
        }
        for (index, route) in self.routes.iter_mut().enumerate() {
            let is_kept = kept.contains(&Some(Endpoint::Member(index)));
            if !is_kept && wanted.iter().all(|(channel, _)| *channel != route.channel) {
                *route = Route::default();
            }
        }
        for (channel, member) in wanted {
            if self.routes.iter().all(|route| route.channel != channel) {
                let route = Route { channel, member, ..Route::default() };
                match self.routes.iter_mut().find(|route| route.channel.is_empty()) {
                    Some(free) => *free = route,
                    None => self.routes.push(route),
                }
            }
        }
        self.routes.iter_mut().for_each(|route| route.is_configured = self.configured_members.contains(&route.channel));
        let awaits_ids = !self.has_checked && self.is_configured(0);
        for index in 0..self.routes.len() {
            let route = &self.routes[index];
            self.routes[index].is_spare =
                if route.is_configured { route.is_retired() } else { awaits_ids || self.is_configured(route.member) };
        }
        self.routes.iter().map(|route| route.channel.clone()).collect()
    }

    /// Returns true while the members may still name recorders.
    pub fn awaits_recorders(&self) -> bool {
        self.is_learning && self.learns_recorders && !self.has_response
    }

    /// Returns true if the link should have a connection to `endpoint`.
    pub fn wants(&self, endpoint: Endpoint, in_use: Option<Endpoint>, now_ns: i64) -> bool {
        let Endpoint::Member(index) = endpoint else { return true };
        let route = &self.routes[index];
        let is_duplicate = self.routes.iter().enumerate().any(|(other_index, other)| {
            let is_preferred = !route.is_live || other_index < index || in_use == Some(Endpoint::Member(other_index));
            other.is_live && other.member == route.member && is_preferred
        });
        !is_duplicate && (!route.is_spare || route.is_live || now_ns - self.connected_ns > ELECTION_NS)
    }

    /// Returns true if the announcements from `endpoint` count.
    pub fn trusts(&self, endpoint: Endpoint) -> bool {
        let Endpoint::Member(index) = endpoint else { return true };
        self.routes[index].is_configured || self.routes[index].is_verified
    }

    /// Returns the configured recorders, except those of retired channels, and then the other members' recorders.
    pub fn recorders(&self) -> Vec<String> {
        let mut recorders = self.configured_recorders.clone();
        if self.learns_recorders {
            for retired in self.routes.iter().filter(|route| route.is_retired()) {
                recorders.retain(|recorder| Some(recorder) != self.configured_recorder(retired));
            }
            for Advertised { addresses: MemberAddresses { recorder, .. }, .. } in &self.advertised {
                if endpoint(recorder).is_some() && !recorders.iter().any(|other| has_same_endpoint(other, recorder)) {
                    recorders.push(adapted(recorder, self.configured_recorders.iter().chain(&self.configured_members)));
                }
            }
        }
        if recorders.is_empty() { self.configured_recorders.clone() } else { recorders }
    }

    /// Returns the index of the recorder beside the member at `endpoint`.
    pub fn recorder_of(&self, endpoint: Option<Endpoint>, config: &Config) -> Option<usize> {
        let Endpoint::Member(index) = endpoint? else { return None };
        if config.recorder_channels.is_empty() {
            return (config.recorders == config.members.len()).then_some(index);
        }
        let route = &self.routes[index];
        let channel = self.configured_recorder(route).or(self.addresses_of(route.member).map(|it| &it.recorder))?;
        config.recorder_channels.iter().position(|other| other == channel || has_same_endpoint(other, channel))
    }

    /// Returns a copy of the directory's contents. `chosen` is the last known leader.
    pub fn addresses(&self, chosen: Option<Endpoint>, config: &Config) -> Addresses {
        let in_use = self
            .routes
            .iter()
            .filter(|route| route.is_live || !route.is_spare && (route.is_configured || route.is_verified));
        let advertised = self.advertised.iter().map(|known| &known.addresses);
        Addresses {
            members: in_use.map(|route| route.channel.clone()).collect(),
            recorders: config.recorder_channels.clone(),
            advertised: advertised.map(|it| (it.clone(), self.is_configured(it.member))).collect(),
            leader: if let Some(Endpoint::Member(index)) = chosen { config.members.get(index).cloned() } else { None },
            leaders_recorder: self.recorder_of(chosen, config).and_then(|at| config.recorder_channels.get(at).cloned()),
            is_cluster: config.is_cluster,
            is_pending: self.is_learning && !self.has_response,
        }
    }

    fn is_configured(&self, member: u64) -> bool {
        self.routes.iter().any(|route| route.is_configured && !route.has_moved && route.member == member)
    }

    fn addresses_of(&self, member: u64) -> Option<&MemberAddresses> {
        self.advertised.iter().map(|known| &known.addresses).rfind(|addresses| addresses.member == member)
    }

    /// Returns the recorder at the position of a configured route, if there are as many recorders as members.
    fn configured_recorder(&self, route: &Route) -> Option<&String> {
        let position = self.configured_members.iter().position(|channel| *channel == route.channel)?;
        (self.configured_recorders.len() == self.configured_members.len()).then(|| &self.configured_recorders[position])
    }
}

impl Route {
    fn is_in(&self, addresses: &MemberAddresses) -> bool {
        addresses.ingress.split(' ').any(|channel| has_same_endpoint(channel, &self.channel))
    }

    fn is_retired(&self) -> bool {
        self.absences >= ABSENCES_MAX
    }
}

/// Returns an advertised channel with the parameters of the first configured UDP channel.
fn adapted<'a>(advertised: &str, configured: impl IntoIterator<Item = &'a String>) -> String {
    let first = configured.into_iter().find(|channel| endpoint(channel).is_some());
    with_parameters_of(first.map_or("", String::as_str), advertised)
}
