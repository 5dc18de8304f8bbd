//! `seriatim journal dump`: the log as JSON lines, one for each message and one for each of its events.

mod events;
pub(crate) mod json;
pub mod layout;

use crate::gateway_ids::{client_order_id, orig_client_order_id};
use engine::event::Event;
use json::Json;
use layout::{Layout, split_message};
use messages::block_header_codec::BlockHeaderDecoder;
use messages::entry_type::EntryType;
use messages::sequenced_codec::SequencedDecoder;
use messages::{ReadBuf, origin_codec, tick_codec};
use sequencer::limits::BLOCK_HEADER_BYTES;
use sequencer::log::frame::{MESSAGE_HEADER_BYTES, aligned, sequenced_length};
use sequencer::log::publish::Publish;
use std::collections::{BTreeMap, BTreeSet};

/// The SBE header of a message, as a little-endian integer.
pub type Header = u64;

/// The messages to write, and their form.
#[derive(Clone, Copy, Debug)]
pub struct Selection {
    /// The first seq. Its message is written even if it is a tick.
    pub first_seq: u64,
    /// The last seq.
    pub last_seq: u64,
    /// The maximum number of messages.
    pub count: u64,
    /// True to include ticks without events.
    pub include_idle_ticks: bool,
    /// True to write each command's bytes instead of its fields.
    pub is_raw: bool,
}

/// A frame of a block. Unlike a replica, a dump accepts any bytes as its command.
#[derive(Clone, Copy)]
pub struct Message<'a> {
    seq: u64,
    time_ns: i64,
    epoch: u32,
    index: u64,
    term: u64,
    command: &'a [u8],
}

/// Returns the messages of a block; `None` if its frames do not fill it exactly.
pub fn messages(block: &[u8]) -> Option<Vec<Message<'_>>> {
    let (header, mut rest) = block.split_at_checked(BLOCK_HEADER_BYTES)?;
    let header = BlockHeaderDecoder::default().wrap(ReadBuf::new(header), MESSAGE_HEADER_BYTES, 0, 0);
    if header.entry_type() != EntryType::Block {
        return Some(Vec::new());
    }
    let (index, term, mut messages) = (header.index(), header.term(), Vec::new());
    for _ in 0..header.count() {
        let length = sequenced_length(rest).ok()?;
        let (stamp, command) = split_message(rest.get(..length)?)?;
        let stamp = SequencedDecoder::default().wrap(ReadBuf::new(stamp), 0, 0, 0);
        messages.push(Message { seq: stamp.seq(), time_ns: stamp.time(), epoch: stamp.epoch(), index, term, command });
        rest = rest.get(aligned(length)..)?;
    }
    rest.is_empty().then_some(messages)
}

/// Lines of JSON.
#[derive(Default)]
pub struct Lines {
    /// The text, in ASCII.
    pub text: Vec<u8>,
    /// The commands that no layout can write, each with the offset in `text` at which the caller must insert its JSON.
    pub undecoded: Vec<(usize, Vec<u8>)>,
}

/// Writes the selected messages. The caller must pass them in log order.
pub struct Dump {
    selection: Selection,
    layouts: BTreeMap<Header, Layout>,
    json: Json,
    undecoded: Vec<(usize, Vec<u8>)>,
    /// The number of messages written.
    pub written: u64,
    /// The seq of the last message written; 0 before the first.
    pub last_written: u64,
}

impl Dump {
    /// Creates a dump without layouts.
    pub fn new(selection: Selection) -> Self {
        Self {
            selection,
            layouts: BTreeMap::new(),
            json: Json::default(),
            undecoded: Vec::new(),
            written: 0,
            last_written: 0,
        }
    }

    /// Sets the layout of the messages with this header.
    pub fn add_layout(&mut self, header: Header, layout: Layout) {
        self.layouts.insert(header, layout);
    }

    /// Adds the headers in this message that have no layout yet: those of the frame, the body and its origin.
    pub fn find_new_headers(&self, message: &Message, headers: &mut BTreeSet<Header>) {
        if !self.selection.is_raw && self.is_in_range(message) {
            let body = after_message(message.command);
            let origin = Some(after_message(body)).filter(|trailer| is_origin(trailer)).unwrap_or_default();
            let used = [message.command, body, origin].into_iter().filter_map(header);
            headers.extend(used.filter(|header| !self.layouts.contains_key(header)));
        }
    }

    /// Writes a message and its events, if it is selected.
    pub fn write(&mut self, message: &Message, events: &[Event]) {
        let Selection { first_seq, count, include_idle_ticks, is_raw, .. } = self.selection;
        let is_idle_tick =
            || events.is_empty() && template(after_message(message.command)) == tick_codec::SBE_TEMPLATE_ID;
        if !self.is_in_range(message)
            || self.written == count
            || !include_idle_ticks && message.seq != first_seq && is_idle_tick()
        {
            return;
        }
        self.json.raw("{\"seq\": ").value(message.seq).raw(", \"time_ns\": ").value(message.time_ns);
        self.json.raw(", \"epoch\": ").value(message.epoch).raw(", \"index\": ").value(message.index);
        self.json.raw(", \"term\": ").value(message.term).raw(", \"body\": ");
        let body_offset = self.json.0.len();
        if is_raw {
            self.json.hex(message.command);
        } else if self.write_command(message.command).is_none() {
            self.json.0.truncate(body_offset);
            self.undecoded.push((body_offset, message.command.to_vec()));
        }
        self.json.raw("}\n");
        events.iter().for_each(|event| events::write_event(&mut self.json, message.seq, event));
        (self.written, self.last_written) = (self.written + 1, message.seq);
    }

    /// Returns the lines that were written since the last call.
    pub fn take(&mut self) -> Lines {
        let text = Vec::with_capacity(self.json.0.len());
        Lines { text: std::mem::replace(&mut self.json.0, text), undecoded: std::mem::take(&mut self.undecoded) }
    }

    fn is_in_range(&self, message: &Message) -> bool {
        (self.selection.first_seq..=self.selection.last_seq).contains(&message.seq)
    }

    fn write_command(&mut self, command: &[u8]) -> Option<()> {
        let (json, layout_of) = (&mut self.json, |message| self.layouts.get(&header(message)?));
        let body = layout_of(command).filter(|layout| layout.name == "Command")?.write(command, json.raw("{"))?;
        if Publish::read(body).is_some_and(|message| message.is_probe() && !message.payload.is_empty()) {
            return None; // the caller decodes its service record
        }
        let layout = layout_of(body)?;
        let trailer = layout.write(body, json.raw(", \"message\": \"").raw(&layout.name).raw("\", \"fields\": {"))?;
        json.raw("}");
        if is_origin(trailer) {
            layout_of(trailer)?.write(trailer, json.raw(", \"origin\": {"))?;
            json.raw("}");
        }
        if !trailer.is_empty() && !layout.has_var_data() {
            if let Some(id) = client_order_id(body) {
                json.raw(", \"client_order_id\": ").value(&*id);
            }
            if let Some(id) = orig_client_order_id(body) {
                json.raw(", \"orig_client_order_id\": ").value(&*id);
            }
        }
        json.raw("}");
        Some(())
    }
}

fn header(message: &[u8]) -> Option<Header> {
    message.first_chunk().map(|header| Header::from_le_bytes(*header))
}

/// Returns the template id of a message, or 0 if it has no header.
fn template(message: &[u8]) -> u16 {
    header(message).map_or(0, |header| (header >> 16) as u16)
}

fn is_origin(trailer: &[u8]) -> bool {
    template(trailer) == origin_codec::SBE_TEMPLATE_ID
}

fn after_message(bytes: &[u8]) -> &[u8] {
    split_message(bytes).unwrap_or_default().1
}
