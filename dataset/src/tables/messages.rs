//! The table `messages`.

use crate::tables::Table;
use crate::writer::{SESSION, Writer};
use engine::event::Event;
use sequencer::log::frame::SequencedFrame;
use sequencer::log::publish::Publish;
use sequencer::replica::Replica;

pub struct Row {
    seq: u64,
    time_ns: i64,
    session: u32,
    reply_to: u64,
    recipient: u32,
    topic: Box<str>,
    payload: Box<[u8]>,
}

pub struct Messages;

impl Table for Messages {
    type Row = Row;

    fn apply(&mut self, frame: &SequencedFrame, replica: &Replica, rows: &mut Vec<Row>) {
        if let [Event::Administered(_), ..] = replica.events()
            && let Some(message) = Publish::read(frame.command.body).filter(|message| !message.is_probe())
        {
            rows.push(Row {
                seq: frame.seq,
                time_ns: frame.time_ns,
                session: frame.command.session,
                reply_to: message.reply_to,
                recipient: message.recipient,
                topic: message.topic.into(),
                payload: message.payload.into(),
            });
        }
    }

    fn write(out: &mut Writer<Row>) {
        out.u64("seq", |row| row.seq);
        out.time("time", |row| row.time_ns);
        out.session(SESSION, |row| Some(row.session));
        out.u64("reply_to", |row| (row.reply_to != 0).then_some(row.reply_to));
        out.u32("recipient", |row| (row.recipient != 0).then_some(row.recipient));
        out.text("topic", |row| Some(&row.topic));
        out.bytes("payload", |row| &row.payload);
    }
}
