//! A gap can be filled however much arrives meanwhile, in bounded memory.

use marketdata::limits::REORDER_BYTES_MAX;
use marketdata::packet::{HEADER_BYTES, Packet};
use marketdata::{EventPosition, Gap, Message, Packetizer, Receiver};

#[test]
fn packets_that_exceed_the_buffer_form_another_gap() {
    let (mut packetizer, mut receiver) = (Packetizer::new(1), Receiver::default());
    let mut heartbeat = [0; HEADER_BYTES];
    packetizer.heartbeat(&mut heartbeat);
    receiver.receive(0, &heartbeat);
    while packetizer.close().bounds().len() < 2 {
        packetizer.push(&EventPosition::default(), &Message::OrderReduced { order_id: 1, shown: 1 });
    }
    let (bounds, packet) = Packet::split(packetizer.close().bytes()).next().expect("a full packet");
    let (count, fitting) = (u64::from(packet.count), (REORDER_BYTES_MAX / packet.body.len()) as u64);
    let mut bytes = packetizer.close().bytes()[..bounds.length].to_vec();
    for index in 1..=fitting + 5 {
        bytes[16..24].copy_from_slice(&(1 + index * count).to_le_bytes()); // firstNumber
        receiver.receive(0, &bytes);
    }
    let dropped = Gap { from_number: 1 + (fitting + 1) * count, count: 5 * count };
    assert_eq!(Vec::from_iter(receiver.gaps()), [Gap { from_number: 1, count }, dropped]);
    assert_eq!(receiver.counts().skipped, 0);
}
