//! A client's tunnel, with the certificates that `seriatim keygen --tls` creates.

use aeron_tls::settings::{Authorities, ServerCertificate};
use aeron_tls::stream::Error;
use aeron_tls::tunnel::{Tunnel, batch_bytes};
use cluster_io::peers::certificates::{generate_venue_authority, issue_server};

const PACKET_BYTES: usize = 31_648;

fn venue() -> (Authorities, ServerCertificate) {
    let authority = generate_venue_authority().unwrap();
    let server = issue_server(&authority.key_pem).unwrap();
    let certificate = ServerCertificate::new(server.certificate_pem.as_bytes(), server.key_pem.as_bytes()).unwrap();
    (Authorities::new(authority.certificate_pem.as_bytes()).unwrap(), certificate)
}

fn next_packet(tunnel: &mut Tunnel) -> Option<Vec<u8>> {
    tunnel.packet(PACKET_BYTES).map(<[u8]>::to_vec).inspect(|_| tunnel.sent())
}

fn send(tunnel: &mut Tunnel, messages: &[impl AsRef<[u8]>]) -> Vec<Vec<u8>> {
    let mut packets = Vec::new();
    for message in messages {
        while !tunnel.offer(message.as_ref(), PACKET_BYTES) {
            packets.push(next_packet(tunnel).unwrap());
        }
    }
    packets.extend(std::iter::from_fn(|| next_packet(tunnel)));
    packets
}

/// Returns the messages in `packets`. Each is refused once before it is taken, to simulate back pressure.
fn receive(tunnel: &mut Tunnel, packets: &[Vec<u8>]) -> Result<Vec<Vec<u8>>, Error> {
    let (mut messages, mut is_ready) = (Vec::new(), true);
    let mut on_message = |message: &[u8]| {
        is_ready = !is_ready;
        messages.extend(is_ready.then(|| message.to_vec()));
        is_ready
    };
    for packet in packets {
        while !tunnel.receive(packet, &mut on_message)? {}
    }
    Ok(messages)
}

fn assert_refused(tunnel: &mut Tunnel, packet: &[u8]) {
    assert!(tunnel.receive(packet, &mut |_| panic!("it was delivered")).is_err());
}

/// Returns client and server, and the client's packets: its hello, a repeated hello, and the end of the handshake.
fn connect((authorities, certificate): &(Authorities, ServerCertificate)) -> (Tunnel, Tunnel, Vec<Vec<u8>>) {
    let mut client = Tunnel::connect(authorities, "aeron:ipc", 7).unwrap();
    let mut packets = [send(&mut client, &["superseded"]), send(&mut client, &["connect"])].concat();
    let mut server = Tunnel::accept(certificate, &packets[0]).unwrap();
    assert_eq!(server.response_stream(), (&b"aeron:ipc"[..], 7));
    assert!(receive(&mut client, next_packet(&mut server).as_slice()).unwrap().is_empty());
    packets.extend(next_packet(&mut client));
    assert_eq!(receive(&mut server, &packets[1..]).unwrap(), [b"connect"]);
    (client, server, packets)
}

#[test]
fn messages_of_any_length_arrive_once_and_in_order_under_back_pressure() {
    let (mut client, mut server, _) = connect(&venue());
    let lengths = [1, 2, 16_379, 16_380, 16_381, 3, 40_000, 1 << 20, 4, 5];
    let messages = lengths.map(|length| (length..2 * length).map(|index| (index % 251) as u8).collect::<Vec<_>>());
    let packets = send(&mut server, &messages);
    assert!(packets.iter().all(|packet| packet.len() <= PACKET_BYTES));
    assert!(receive(&mut client, &packets).unwrap() == messages);
    assert!(receive(&mut server, &send(&mut client, &[vec![0; 65_537]])).is_err());
}

#[test]
fn two_batches_fill_a_packet() {
    let packets = send(&mut connect(&venue()).0, &vec![vec![1; batch_bytes(PACKET_BYTES)]; 4]);
    assert_eq!(packets.iter().map(Vec::len).collect::<Vec<_>>(), [PACKET_BYTES; 2]);
}

#[test]
fn a_change_of_any_byte_ends_the_tunnel_at_once() {
    let venue = venue();
    for index in 0..send(&mut connect(&venue).0, &["order"])[0].len() {
        let (mut client, mut server, _) = connect(&venue);
        let original = send(&mut client, &["order"]).remove(0);
        let mut changed = original.clone();
        changed[index] ^= 3;
        assert_refused(&mut server, &changed);
        assert_refused(&mut server, &original);
    }
}

#[test]
fn a_repeated_reordered_or_plain_message_is_refused_as_is_a_replayed_connection() {
    let venue = venue();
    for choice in [0, 2, 3] {
        let (mut client, mut server, handshake) = connect(&venue);
        let mut packets = ["a", "b", "c"].map(|message| send(&mut client, &[message])).concat();
        packets.push(b"plain".into());
        assert_eq!(receive(&mut server, &packets[..1]).unwrap(), [b"a"]);
        assert_refused(&mut server, &packets[choice]);
        assert_refused(&mut Tunnel::accept(&venue.1, &handshake[0]).unwrap(), &handshake[2]);
    }
}
