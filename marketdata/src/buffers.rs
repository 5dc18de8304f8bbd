//! A receiver's packet buffers: packets beyond a gap, and recent packets to replay on top of a snapshot.

use crate::decode::messages_of;
use crate::limits::{HISTORY_BYTES_MAX, REORDER_BYTES_MAX};
use crate::message::{EventPosition, Message};
use crate::packet::Packet;
use std::collections::{BTreeMap, VecDeque};

/// A packet that owns its body.
#[derive(Debug)]
pub struct OwnedPacket {
    feed: u64,
    first_number: u64,
    instruments: u32,
    count: u16,
    body: Box<[u8]>,
}

impl OwnedPacket {
    fn of(packet: &Packet) -> Self {
        let Packet { feed, first_number, instruments, count, body } = *packet;
        Self { feed, first_number, instruments, count, body: body.into() }
    }

    pub fn packet(&self) -> Packet<'_> {
        let Self { feed, first_number, instruments, count, ref body } = *self;
        Packet { feed, first_number, instruments, count, body }
    }
}

/// Packets beyond a gap, by their first message number.
#[derive(Debug, Default)]
pub struct ReorderBuffer {
    packets: BTreeMap<u64, OwnedPacket>,
    bytes: usize,
}

impl ReorderBuffer {
    pub fn is_empty(&self) -> bool {
        self.packets.is_empty()
    }

    /// Returns the first message number of each packet.
    pub fn first_numbers(&self) -> impl Iterator<Item = u64> + '_ {
        self.packets.keys().copied()
    }

    /// Returns the message number that follows each packet.
    pub fn next_numbers(&self) -> impl Iterator<Item = u64> + '_ {
        self.packets.values().map(|buffered| buffered.packet().next_number())
    }

    /// Buffers a packet, unless it is a heartbeat or the buffer is full.
    pub fn push(&mut self, packet: &Packet) {
        if packet.count == 0 || self.bytes + packet.body.len() > REORDER_BYTES_MAX {
            return;
        }
        self.bytes += packet.body.len();
        if let Some(replaced) = self.packets.insert(packet.first_number, OwnedPacket::of(packet)) {
            self.bytes -= replaced.body.len();
        }
    }

    /// Drops everything except the gapless run of packets that reaches `end`. Returns the run's first number, or `end`
    /// if there is no such run.
    pub fn keep_last_run(&mut self, end: u64) -> u64 {
        let from = self.packets.values().rev().fold(end, |from, buffered| {
            let packet = buffered.packet();
            if packet.next_number() >= from { from.min(packet.first_number) } else { from }
        });
        self.packets = self.packets.split_off(&from);
        self.bytes = self.packets.values().map(|buffered| buffered.body.len()).sum();
        from
    }

    /// Removes and returns the first packet if it starts at or before `number`.
    pub fn take(&mut self, number: u64) -> Option<OwnedPacket> {
        let first = self.packets.first_entry().filter(|entry| *entry.key() <= number)?.remove();
        self.bytes -= first.body.len();
        Some(first)
    }
}

/// A gapless run of packets that ends with the last one applied.
#[derive(Debug, Default)]
pub struct PacketHistory {
    packets: VecDeque<OwnedPacket>,
    bytes: usize,
    from_number: u64,
}

impl PacketHistory {
    /// Clears the history. The next packet starts at `number`.
    pub fn begin(&mut self, number: u64) {
        self.packets.clear();
        self.bytes = 0;
        self.from_number = number;
    }

    /// Appends the next packet, evicting the oldest ones if the buffer is full.
    pub fn push(&mut self, packet: &Packet) {
        self.bytes += packet.body.len();
        self.packets.push_back(OwnedPacket::of(packet));
        while self.bytes > HISTORY_BYTES_MAX {
            let Some(oldest) = self.packets.pop_front() else { return };
            self.bytes -= oldest.body.len();
            self.from_number = oldest.packet().next_number();
        }
    }

    /// Returns true if the history holds every message from `number` on.
    pub fn covers(&self, number: u64) -> bool {
        number >= self.from_number
    }

    /// Returns the messages with their numbers, from the packet that has `number` on. Each instrument's snapshot calls
    /// this, so it must not decode the earlier packets.
    pub fn messages_from(&self, number: u64) -> impl Iterator<Item = (u64, EventPosition, Message)> + '_ {
        let first = self.packets.partition_point(|buffered| buffered.packet().next_number() <= number);
        self.packets.range(first..).flat_map(|buffered| {
            let numbered = (buffered.first_number..).zip(messages_of(&buffered.body));
            numbered.map(|(number, (position, message))| (number, position, message))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::packet::Packetizer;

    #[test]
    fn a_replay_begins_with_the_packet_that_has_its_first_message() {
        let (mut packetizer, mut history) = (Packetizer::new(1), PacketHistory::default());
        for number in 1..=30 {
            packetizer.push(&EventPosition::default(), &Message::OrderReduced { order_id: number, shown: 1 });
            if number % 10 == 0 {
                packetizer.end_packet();
            }
        }
        Packet::split(packetizer.close().bytes()).for_each(|(_, packet)| history.push(&packet));
        for (from, first) in [(1, 1), (10, 1), (11, 11), (30, 21), (31, 31)] {
            assert!(history.messages_from(from).map(|(number, ..)| number).eq(first..=30), "from {from}");
        }
    }
}
