//! Tests of a link that learns the members' addresses.

use super::failover::announce;
use super::*;
use sequencer::node::addresses::{ADDRESSES_ID, AddressList, MemberAddresses};
use std::collections::BTreeMap;

fn udp(host: &str) -> String {
    format!("aeron:udp?endpoint={host}")
}

/// The list of members that advertise the hosts `mID` and `rID`, and `nID` in a second network.
fn list(sender: u64, ids: &[u64]) -> AddressList {
    let addresses = |&member: &u64| MemberAddresses {
        member,
        ingress: format!("{}{member} {}{member}", udp("m"), udp("n")),
        recorder: udp(&format!("r{member}")),
        ..MemberAddresses::default()
    };
    AddressList { cluster: [1; 16], sender, members: ids.iter().map(addresses).collect() }
}

/// A link, and members that respond to all but a session's logon.
struct Cluster {
    script: Script,
    /// The list of the member that responds on each host.
    hosts: BTreeMap<String, AddressList>,
    /// The last list that was sent on each connection.
    sent: BTreeMap<usize, Option<AddressList>>,
    term: u64,
    leader: u64,
    /// The hosts that run a release without addresses.
    older: &'static [&'static str],
    denies: bool,
}

impl Cluster {
    /// Members 1 to 3, of which the third leads.
    fn new(hosts: &[&str], config: Config) -> Self {
        let (members, is_cluster) = (hosts.iter().map(|host| udp(host)).collect(), hosts.len() > 1);
        let (timeout_ns, reconnect_ns) = (10 * SECOND_NS, 30 * SECOND_NS);
        let config = Config { members, is_cluster, key: vec![1], timeout_ns, reconnect_ns, ..config };
        let mut script = Script { link: Link::new(config, Wires::default()), now_ns: 0 };
        script.link.open(0);
        let (hosts, sent) = Default::default();
        let mut cluster = Self { script, hosts, sent, term: 1, leader: 3, older: &[], denies: false };
        cluster.set_members(&[1, 2, 3]);
        cluster
    }

    fn seen_from(hosts: &[&str]) -> Self {
        Self::new(hosts, Config { learns_recorders: true, uses_default_recorder: true, ..Config::default() })
    }

    fn set_members(&mut self, ids: &[u64]) {
        self.hosts = ids.iter().map(|id| (format!("m{id}"), list(*id, ids))).collect();
    }

    /// Returns the number, the host and the wire of each open connection to a member.
    fn connections(&self) -> Vec<(usize, String, SharedWire)> {
        let Wires { opened, members, .. } = &self.script.link.transport;
        let open = opened.iter().enumerate().filter(|(_, (_, wire))| !wire.borrow().is_closed);
        open.filter_map(|(number, (endpoint, wire))| {
            let Endpoint::Member(index) = endpoint else { return None };
            Some((number, members[*index].split(['=', '|']).nth(1).unwrap().into(), Rc::clone(wire)))
        })
        .collect()
    }

    fn connected_hosts(&self) -> Vec<String> {
        let mut hosts: Vec<_> = self.connections().into_iter().map(|(_, host, _)| host).collect();
        hosts.sort();
        hosts
    }

    fn run(&mut self, milliseconds: i64) {
        for _ in 0..milliseconds / 10 {
            self.script.run(10);
            for (number, host, wire) in self.connections() {
                let Some(list) = self.hosts.get(&host) else { continue };
                let (term, leader) = if list.cluster == [1; 16] { (self.term, self.leader) } else { (99, list.sender) };
                if let Some(id) = requests(&wire, connect_codec::SBE_TEMPLATE_ID).pop() {
                    challenge(&wire, id, Some(leader).filter(|leader| *leader != list.sender));
                    if self.older.contains(&host.as_str()) {
                        let responses = &mut wire.borrow_mut().responses;
                        *responses.back_mut().unwrap().iter_mut().nth_back(41).unwrap() = 6; // the schema version
                    }
                }
                if requests(&wire, logon_codec::SBE_TEMPLATE_ID).contains(&ADDRESSES_ID) {
                    assert!(!self.older.contains(&host.as_str()), "{host} does not know the request");
                    match self.denies {
                        true => refuse(&wire, 0, ADDRESSES_ID, RefusalReason::LogonDenied),
                        false => _ = self.sent.insert(number, None),
                    }
                }
                if self.sent.get_mut(&number).is_some_and(|sent| sent.replace(list.clone()).as_ref() != Some(list)) {
                    wire.borrow_mut().responses.push_back(list.encode());
                }
                wire.borrow_mut().requests.clear();
                announce(&wire, list.sender, term, leader);
            }
        }
    }

    /// Elects a member, and returns the link's leader after this time.
    fn elect(&mut self, leader: u64, milliseconds: i64) -> Option<String> {
        (self.term, self.leader) = (self.term + 1, leader);
        self.run(milliseconds);
        self.script.link.addresses().leader.filter(|_| self.script.link.is_connected())
    }
}

#[test]
fn a_follower_leads_a_link_to_the_leader_with_its_own_parameters_and_network() {
    let mut cluster = Cluster::seen_from(&["n1|mtu=1024|tags=7"]);
    cluster.hosts = (1..=3).map(|id| (format!("n{id}"), list(id, &[1, 2, 3]))).collect();
    assert_eq!(cluster.elect(3, 60), Some(udp("n3|mtu=1024")));
    assert_eq!(cluster.script.link.addresses().leaders_recorder, Some(udp("r3|mtu=1024")));
    assert_eq!(cluster.elect(2, 20), Some(udp("n2|mtu=1024")));
}

#[test]
fn the_first_logon_recovers_missed_events_from_the_leaders_recorder() {
    let Cluster { mut script, .. } = Cluster::seen_from(&["m3"]);
    let slot = script.link.add_session(Claim::new(1), Some(LastEvent::default()));
    script.link.log_on(slot, 0).unwrap();
    script.run(1);
    let leader = script.accept(NODE, None);
    assert_eq!(requests(&leader, logon_codec::SBE_TEMPLATE_ID)[0], ADDRESSES_ID);
    leader.borrow_mut().responses.push_back(list(3, &[1, 2, 3]).encode());
    open(&leader, 1, 5, None);
    assert_eq!([script.poll(slot), script.poll(slot)], [Ok(Vec::new()), Ok(Vec::new())]);
    assert_eq!(script.wires(Endpoint::Recorder(2)).count(), 1);

    leader.borrow_mut().responses.push_back(list(3, &[3]).encode());
    for _ in 0..70 {
        announce(&leader, 3, 1, 3);
        script.run(100);
    }
    assert_eq!(script.link.addresses().recorders, [udp("r3")]);
    assert_eq!([0, 1, 2].map(|index| script.wires(Endpoint::Recorder(index)).count()), [1, 0, 0]);
}

#[test]
fn explicit_recorders_stay_the_only_ones() {
    for channels in [vec![], vec![udp("own")]] {
        let config = Config { recorders: channels.len(), recorder_channels: channels.clone(), ..Config::default() };
        let mut cluster = Cluster::new(&["m1"], config);
        assert_eq!(cluster.elect(3, 100), Some(udp("m3")));
        assert_eq!(cluster.script.link.addresses().recorders, channels);
    }
}

#[test]
fn a_link_outlives_generations_of_members_with_bounded_state() {
    let recorder_channels = ["r1", "r2", "r3"].map(udp).to_vec();
    let config = Config { recorders: 3, recorder_channels, learns_recorders: true, ..Config::default() };
    let mut cluster = Cluster::new(&["m1", "m2", "m3"], config);
    for newest in 4..=60 {
        cluster.set_members(&[newest - 2, newest - 1, newest]);
        assert_eq!(cluster.elect(newest, if newest == 4 { 600 } else { 100 }), Some(udp(&format!("m{newest}"))));
        assert!(cluster.script.link.config().members.len() <= 18);
    }
    cluster.run(15_000);
    assert_eq!(cluster.connected_hosts(), ["m58", "m59", "m60"]);
    assert_eq!(cluster.script.link.addresses().recorders, ["r58", "r59", "r60"].map(udp));

    cluster.hosts = [("m1".into(), list(70, &[70]))].into();
    assert_eq!(cluster.elect(70, 7_000), Some(udp("m1")), "a configured channel is never forgotten");
}

#[test]
fn a_lagging_member_takes_no_address_away() {
    for lagging in [1, 3] {
        let mut cluster = Cluster::seen_from(&["m1"]);
        cluster.set_members(&[1, 2, 3, 4]);
        let added = cluster.hosts.remove("m4").unwrap();
        cluster.run(100);
        cluster.hosts.insert(format!("m{lagging}"), list(lagging, &[1, 2, 3]));
        cluster.run(20_000);
        cluster.hosts = [("m4".into(), added)].into();
        assert_eq!(cluster.elect(4, 50), Some(udp("m4")));
    }
}

#[test]
fn a_member_that_is_known_under_another_name_gets_one_connection() {
    let mut cluster = Cluster::seen_from(&["nat1", "nat2", "nat3"]);
    for id in [1, 3] {
        cluster.hosts.insert(format!("nat{id}"), list(id, &[1, 2, 3]));
        cluster.run(200);
    }
    assert_eq!(cluster.script.link.transport.opened.len(), 3, "the configured channels get a head start");
    cluster.run(1_000);
    assert_eq!(cluster.connected_hosts(), ["m2", "nat1", "nat2", "nat3"]);
    cluster.hosts.insert("nat2".into(), list(2, &[1, 2, 3]));
    assert_eq!(cluster.elect(1, 20_000), Some(udp("nat1")));
    assert_eq!(cluster.connected_hosts(), ["nat1", "nat2", "nat3"]);
    cluster.hosts.remove("nat2");
    assert_eq!(cluster.elect(2, 2_000), Some(udp("m2")), "the advertised channel is the last resort");
}

#[test]
fn a_member_that_moves_is_connected_before_it_leads() {
    let mut cluster = Cluster::seen_from(&["m1", "m2", "m3"]);
    cluster.run(1_000);
    cluster.hosts.values_mut().for_each(|list| list.members[0].ingress = udp("moved"));
    cluster.run(100);
    let moved = cluster.hosts.remove("m1").unwrap();
    cluster.hosts.insert("moved".into(), moved);
    cluster.run(2_000);
    assert_eq!(cluster.elect(1, 20), Some(udp("moved")));
}

#[test]
fn another_cluster_at_an_advertised_address_is_ignored() {
    let mut cluster = Cluster::seen_from(&["m1"]);
    cluster.hosts.insert("m2".into(), AddressList { cluster: [2; 16], ..list(2, &[2, 9]) });
    assert_eq!(cluster.elect(3, 2_000), Some(udp("m3")));
    assert_eq!(cluster.script.link.addresses().members, ["m1", "m3"].map(udp));
}

#[test]
fn a_member_of_an_older_release_is_used_but_not_asked() {
    let mut cluster = Cluster { older: &["m2", "m3"], ..Cluster::seen_from(&["m1"]) };
    assert_eq!(cluster.elect(3, 100), Some(udp("m3")));
}

#[test]
fn a_follower_that_denies_the_key_is_asked_again_before_the_logon_fails() {
    for (denied_ms, result) in [(500, Ok(Vec::new())), (1_500, Err(Error::LogonRefused(RefusalReason::LogonDenied)))] {
        let mut cluster = Cluster { denies: true, ..Cluster::seen_from(&["m1"]) };
        let slot = cluster.script.link.add_session(Claim::new(1), None);
        cluster.script.link.log_on(slot, 0).unwrap();
        cluster.run(denied_ms);
        assert_eq!(cluster.script.poll(slot), result);
        cluster.denies = false;
        assert_eq!(cluster.elect(3, 1_100), Some(udp("m3")));
    }
}

#[test]
fn a_truncated_list_is_rejected() {
    let message = list(1, &[1]).encode();
    assert_eq!(AddressList::read(&message), Some(list(1, &[1])));
    assert!((1..message.len() - 8).all(|length| AddressList::read(&message[..length]).is_none()));
}
