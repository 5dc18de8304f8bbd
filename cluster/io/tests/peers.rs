//! The peer protocol between real TLS sessions, over an in-memory network and under a virtual clock.

use cluster::config::{ClusterId, MemberId};
use cluster::ports::Lane;
use cluster::wire::MESSAGE_BYTES_MAX;
use cluster_io::peers::certificates::{Identity, generate};
use cluster_io::peers::envelope::{ENVELOPE_BYTES, Envelope};
use cluster_io::peers::{Mesh, PeersConfig, Source, Transport};
use std::collections::VecDeque;

const CLUSTER: ClusterId = [0xab; 16];
const STEP_MS: i64 = 5;
const TLS_BYTES_PER_FRAME: usize = 1328;
const FROM_OFFSET: usize = 24;
const TO_OFFSET: usize = 26;

struct Authority(Identity, Vec<Identity>, ClusterId);

impl Authority {
    fn new(cluster: ClusterId) -> Self {
        let (authority, members) = generate(&cluster, &[1, 2, 3]).unwrap();
        Self(authority, members, cluster)
    }

    fn config(&self, id: MemberId) -> PeersConfig {
        let identity = &self.1[id as usize - 1];
        PeersConfig {
            cluster: self.2,
            id,
            endpoints: (1..=3).map(|member| (member, format!("host-{member}:9401"))).collect(),
            ca_pem: self.0.certificate_pem.clone().into(),
            certificate_pem: identity.certificate_pem.clone().into(),
            key_pem: identity.key_pem.clone().into(),
        }
    }
}

/// The frames that a process has sent.
#[derive(Default)]
struct Wire {
    frames: Vec<(MemberId, Lane, Vec<u8>)>,
    blocked_lane: Option<Lane>,
    reopened: Vec<MemberId>,
}

impl Transport for Wire {
    fn offer(&mut self, to: MemberId, lane: Lane, envelope: &[u8; ENVELOPE_BYTES], tls: &[u8]) -> usize {
        if self.blocked_lane == Some(lane) {
            return 0;
        }
        let tls = &tls[..tls.len().min(TLS_BYTES_PER_FRAME)];
        self.frames.push((to, lane, [envelope, tls].concat()));
        tls.len()
    }

    fn reopen(&mut self, to: MemberId) {
        self.reopened.push(to);
    }
}

struct Process {
    mesh: Mesh,
    wire: Wire,
    id: MemberId,
    /// The member whose address this process listens on.
    address: MemberId,
    /// The sender id that this process writes in its envelopes.
    claims: MemberId,
    session: i32,
    inbox: Vec<(i32, Vec<u8>)>,
    received: Vec<(MemberId, Vec<u8>)>,
    is_paused: bool,
    loses_output: bool,
}

struct Network {
    authority: Authority,
    processes: Vec<Process>,
    now_ms: i64,
    sessions: i32,
}

impl Network {
    /// Starts these members, and lets them connect. Member 1 is process 0, and so on.
    fn new(members: MemberId) -> Self {
        let mut network = Self { authority: Authority::new(CLUSTER), processes: Vec::new(), now_ms: 0, sessions: 0 };
        for id in 1..=members {
            network.start(&network.authority.config(id));
        }
        network.run(30);
        network
    }

    fn start(&mut self, config: &PeersConfig) -> &mut Process {
        self.sessions += 1;
        self.processes.push(Process {
            mesh: Mesh::new(config, self.sessions as u64).unwrap(),
            wire: Wire::default(),
            id: config.id,
            address: config.id,
            claims: config.id,
            session: self.sessions,
            inbox: Vec::new(),
            received: Vec::new(),
            is_paused: false,
            loses_output: false,
        });
        self.processes.last_mut().unwrap()
    }

    fn run(&mut self, duration_ms: i64) {
        for _ in 0..duration_ms / STEP_MS {
            self.now_ms += STEP_MS;
            for index in 0..self.processes.len() {
                if !self.processes[index].is_paused {
                    self.step(index);
                }
            }
        }
    }

    /// Runs for this long, with member 2 paused until the last step.
    fn run_starved(&mut self, duration_ms: i64) {
        self.processes[1].is_paused = true;
        self.run(duration_ms - STEP_MS);
        self.processes[1].is_paused = false;
        self.run(STEP_MS);
    }

    /// Restarts member 2, and checks that it is connected within a second.
    fn assert_restart_is_fast(&mut self) {
        self.processes.pop();
        self.start(&self.authority.config(2));
        self.run(800);
        self.assert_undisturbed(200);
    }

    fn step(&mut self, index: usize) {
        let Process { mesh, wire, inbox, received, .. } = &mut self.processes[index];
        mesh.maintain(self.now_ms * 1_000_000, wire);
        for (session, frame) in inbox.drain(..) {
            let source = Source { session, address: &"10.0.0.9:5" };
            mesh.receive(&frame, &source, wire, &mut |from, message| received.push((from, message.to_vec())));
        }
        let frames = std::mem::take(&mut wire.frames);
        let Process { session, claims, loses_output, .. } = self.processes[index];
        for (to, lane, mut frame) in frames.into_iter().filter(|_| !loses_output) {
            frame[FROM_OFFSET] = claims as u8;
            for process in self.processes.iter_mut().filter(|process| process.address == to) {
                frame[TO_OFFSET] = process.id as u8;
                process.inbox.push((2 * session + lane as i32, frame.clone()));
            }
        }
    }

    fn send(&mut self, index: usize, to: MemberId, lane: Lane, message: &[u8]) -> bool {
        let Process { mesh, wire, .. } = &mut self.processes[index];
        let (header, block) = message.split_at(message.len().min(3));
        mesh.send(to, lane, header, block, wire)
    }

    fn take(&mut self, index: usize) -> Vec<(MemberId, Vec<u8>)> {
        std::mem::take(&mut self.processes[index].received)
    }

    /// Counts a process's notices that contain `text`, and discards all of its notices.
    fn notices(&mut self, index: usize, text: &str) -> usize {
        std::iter::from_fn(|| self.processes[index].mesh.take_notice()).filter(|notice| notice.contains(text)).count()
    }

    /// Checks that members 1 and 2 exchange messages on both lanes for this long, lose none, and receive no one else's.
    fn assert_undisturbed(&mut self, duration_ms: i64) {
        for round in 0..duration_ms / 50 {
            let (lane, message) = ([Lane::Control, Lane::Blocks][round as usize % 2], round.to_le_bytes());
            assert!(self.send(0, 2, lane, &message) && self.send(1, 1, lane, &message), "round {round}");
            for stranger in 2..self.processes.len() {
                self.send(stranger, 1, lane, b"from a stranger");
            }
            self.run(50);
            assert_eq!((self.take(0), self.take(1)), (vec![(2, message.to_vec())], vec![(1, message.to_vec())]));
        }
    }
}

#[test]
fn messages_of_any_length_arrive_whole_in_order_and_encrypted() {
    let mut network = Network::new(3);
    let lengths = [1, 4, 1_300, 16_379, 16_380, 16_381, 100_000, MESSAGE_BYTES_MAX];
    let messages = lengths.map(|length| (0..length).map(|index| b"secret!"[index % 7]).collect::<Vec<_>>());
    assert!(messages.iter().all(|message| network.send(2, 1, Lane::Blocks, message)));
    assert!(!network.send(2, 1, Lane::Blocks, &vec![0; MESSAGE_BYTES_MAX + 1]));
    let frames = &network.processes[2].wire.frames;
    assert!(frames.iter().all(|(_, _, frame)| frame.windows(7).all(|window| window != b"secret!")));
    network.run(10);
    assert!(network.take(0) == messages.map(|message| (3, message)));
    assert_eq!(network.take(1), []);
}

#[test]
fn idle_connections_stay_open_without_a_notice() {
    let mut network = Network::new(3);
    for _ in 0..1_000 {
        network.run(STEP_MS);
        assert!(network.processes[0].mesh.is_connected(2) && network.processes[2].mesh.is_connected(1));
    }
    assert_eq!(network.notices(0, ""), 0);
}

#[test]
fn back_pressure_drops_whole_messages_and_spares_the_control_lane() {
    let mut network = Network::new(2);
    network.processes[0].wire.blocked_lane = Some(Lane::Blocks);
    let accepted = (0..=255).take_while(|number| network.send(0, 2, Lane::Blocks, &vec![*number; 100_000])).count();
    assert_eq!(accepted, (2 * MESSAGE_BYTES_MAX).div_ceil(100_000));
    assert!(network.send(0, 2, Lane::Control, b"heartbeat"));
    network.run(100);
    assert_eq!(network.take(1), [(1, b"heartbeat".to_vec())]);
    network.processes[0].wire.blocked_lane = None;
    network.run(10);
    assert!(network.take(1).into_iter().eq((0..accepted as u8).map(|number| (1, vec![number; 100_000]))));
    network.assert_undisturbed(200);
}

#[test]
fn a_restarted_member_reconnects_within_a_second_and_is_not_reported_as_a_duplicate() {
    for down_ms in [0, 100, 400, 600, 2_000] {
        let mut network = Network::new(2);
        network.start(&network.authority.config(2)).address = 9; // a stray process, long before
        network.run(100);
        network.processes.pop();
        network.run(2_000);
        network.processes.pop();
        network.run(down_ms);
        network.start(&network.authority.config(2));
        network.run(800);
        network.assert_undisturbed(200);
        assert_eq!(network.notices(0, "refused"), 0);
    }
}

#[test]
fn connections_heal_after_frames_are_lost_in_either_direction() {
    for (losers, lost_ms) in [(0..1, 5), (1..2, 150), (0..1, 4_000), (0..2, 4_000)] {
        let mut network = Network::new(2);
        network.processes[losers].iter_mut().for_each(|process| process.loses_output = true);
        network.send(0, 2, Lane::Blocks, &[1; 5_000]);
        network.run(lost_ms);
        network.processes.iter_mut().for_each(|process| process.loses_output = false);
        assert_eq!(network.processes[1].mesh.is_connected(1), lost_ms < 500);
        network.run(800);
        network.take(1);
        network.assert_undisturbed(200);
        assert_eq!(network.notices(1, "no connection to member 1 at host-1:9401"), usize::from(lost_ms > 3_000));
        let reopened = network.processes[1].wire.reopened.iter().filter(|member| **member == 1);
        assert_eq!(reopened.count(), usize::from(lost_ms > 3_000));
    }
}

#[test]
fn a_paused_member_reconnects_at_once() {
    let mut network = Network::new(2);
    network.processes[1].is_paused = true;
    network.run(5_000);
    network.processes[1].is_paused = false;
    network.run(30);
    network.assert_undisturbed(1_000);
    network.assert_restart_is_fast();
}

#[test]
fn a_cpu_starved_member_stays_connected_and_loses_no_message() {
    for period_ms in [300, 700, 1_500] {
        let mut network = Network::new(1);
        network.start(&network.authority.config(2));
        (0..20).for_each(|_| network.run_starved(period_ms));
        for _ in 0..10 {
            assert!(network.send(0, 2, Lane::Blocks, b"block"), "{period_ms} ms");
            assert!(network.send(1, 1, Lane::Control, b"ack"), "{period_ms} ms");
            network.run_starved(period_ms);
        }
        network.run(4_500); // the timeouts are short again
        assert_eq!((network.take(0).len(), network.take(1).len()), (10, 10), "{period_ms} ms");
        network.assert_restart_is_fast();
    }
}

#[test]
fn members_connect_although_a_round_trip_takes_seconds() {
    let mut network = Network::new(1);
    network.start(&network.authority.config(2));
    let mut in_transit = VecDeque::from(vec![Vec::new(); (2_200 / STEP_MS) as usize]);
    while network.now_ms < 25_000 {
        network.run(STEP_MS);
        in_transit.push_back(std::mem::take(&mut network.processes[0].inbox));
        network.processes[0].inbox = in_transit.pop_front().unwrap();
        let is_connected = network.processes[0].mesh.is_connected(2) && network.processes[1].mesh.is_connected(1);
        assert!(is_connected || network.now_ms < 15_000, "at {} ms", network.now_ms);
    }
}

#[test]
fn a_second_process_with_the_same_id_is_refused_wherever_it_listens() {
    for address in [2, 9] {
        let mut network = Network::new(2);
        network.start(&network.authority.config(2)).address = address;
        network.assert_undisturbed(3_000);
        assert_eq!(network.notices(0, "a second process, at 10.0.0.9:5, that claims to be member 2"), 1);
    }
}

#[test]
fn another_cluster_is_refused_and_reported_once_in_ten_seconds() {
    let mut network = Network::new(2);
    network.start(&Authority::new([0xcd; 16]).config(3));
    network.assert_undisturbed(11_000);
    assert_eq!(network.notices(0, "from another cluster, cdcdcdcd"), 2);
}

#[test]
fn a_certificate_from_another_authority_is_refused_by_dialer_and_acceptor() {
    let stranger = Authority::new(CLUSTER).config(3);
    let mut network = Network::new(2);
    // The stranger also trusts the cluster's authority, so only the members' checks can fail the handshake.
    let ca_pem = [stranger.ca_pem.clone(), network.authority.config(3).ca_pem].concat();
    network.start(&PeersConfig { ca_pem, ..stranger });
    network.assert_undisturbed(1_000);
    assert!(!network.send(0, 3, Lane::Control, b"vote"));
    assert_eq!(network.notices(0, "claims to be member 3: invalid peer certificate"), 1);
    assert_eq!(network.notices(1, "cannot connect to member 3 at host-3:9401: invalid peer certificate"), 1);
}

#[test]
fn a_member_cannot_pose_as_another() {
    let mut network = Network::new(1);
    let impostor = network.start(&network.authority.config(3));
    (impostor.address, impostor.claims) = (2, 2);
    for _ in 0..200 {
        network.run(STEP_MS);
        assert!(!network.send(1, 1, Lane::Control, b"vote") && !network.send(0, 2, Lane::Control, b"vote"));
    }
    assert_eq!(network.take(0), []);
    assert_eq!(network.notices(0, "member 2: invalid peer certificate: certificate not valid for name"), 1);
}

#[test]
fn garbage_and_replayed_frames_are_refused() {
    let mut network = Network::new(2);
    network.send(1, 1, Lane::Control, b"vote");
    let (_, _, genuine) = network.processes[1].wire.frames.last().unwrap().clone();
    network.run(10);
    assert_eq!(network.take(0).len(), 1);
    let (envelope, _) = Envelope::decode(&genuine).unwrap();
    let mut frames: Vec<_> = (0..=genuine.len()).map(|length| genuine[..length].to_vec()).collect();
    for bit in 0..8 * genuine.len() {
        frames.push(genuine.clone());
        frames.last_mut().unwrap()[bit / 8] ^= 1 << (bit % 8);
    }
    for from in [2, 3] {
        let mut hello = Envelope { from, sequence: 0, ..envelope };
        hello.connection.attempt += 1;
        frames.push([&hello.encode()[..], b"GET / HTTP/1.1"].concat());
    }
    network.processes[0].inbox.extend(frames.into_iter().map(|frame| (99, frame)));
    network.assert_undisturbed(1_000);
    let notices: Vec<_> = std::iter::from_fn(|| network.processes[0].mesh.take_notice()).collect();
    for text in ["not the peer protocol", "another cluster", "the same cluster file", "member 2: ", "member 3: "] {
        assert_eq!(notices.iter().filter(|notice| notice.contains(text)).count(), 1, "{text}: {notices:?}");
    }
}

#[test]
fn an_altered_record_is_not_delivered_and_the_connection_is_made_again() {
    let mut network = Network::new(2);
    network.send(1, 1, Lane::Control, b"vote");
    network.processes[1].wire.frames.last_mut().unwrap().2[ENVELOPE_BYTES + 9] ^= 1;
    network.run(300);
    assert_eq!((network.take(0), network.notices(0, "cannot decrypt")), (vec![], 1));
    network.assert_undisturbed(200);
}

#[test]
fn a_member_does_not_start_with_files_that_its_peers_would_refuse() {
    let (authority, other) = (Authority::new(CLUSTER), Authority::new(CLUSTER));
    let own = authority.config(1);
    for (config, text) in [
        (PeersConfig { id: 2, ..own.clone() }, "the certificate given for member 2"),
        (PeersConfig { cluster: [1; 16], ..own.clone() }, "the certificate given for member 1"),
        (PeersConfig { ca_pem: other.config(1).ca_pem, ..own.clone() }, "the certificate given for member 1"),
        (PeersConfig { key_pem: authority.config(2).key_pem, ..own.clone() }, "the member's key"),
        (PeersConfig { certificate_pem: Vec::new(), ..own.clone() }, "no PEM certificate"),
        (PeersConfig { id: 4, ..own.clone() }, "must include member 4"),
    ] {
        let message = Mesh::new(&config, 1).err().unwrap().message;
        assert!(message.contains(text), "{message}");
    }
}

#[test]
fn ca_rotation_keeps_members_connected_and_rejects_a_member_with_an_old_certificate() {
    let (mut network, new) = (Network::new(3), Authority::new(CLUSTER));
    let both = [network.authority.config(1).ca_pem, new.config(1).ca_pem].concat();
    let mut steps = Vec::from([1, 2, 3].map(|id| PeersConfig { ca_pem: both.clone(), ..network.authority.config(id) }));
    steps.extend([1, 2].map(|id| PeersConfig { ca_pem: both.clone(), ..new.config(id) }));
    steps.extend([1, 2].map(|id| new.config(id)));
    for config in steps {
        let credentials = cluster_io::peers::Credentials::new(&config).unwrap();
        network.processes[config.id as usize - 1].mesh.set_credentials(credentials);
        network.run(30);
        assert!(network.processes[0].mesh.is_connected(2) && network.processes[1].mesh.is_connected(1));
    }
    assert!(network.send(1, 1, Lane::Control, b"new") && network.send(2, 1, Lane::Control, b"old"));
    network.run(30);
    assert_eq!(network.take(0), [(2, b"new".to_vec())]);
    assert!(!network.send(0, 3, Lane::Control, b"secret"));
}
