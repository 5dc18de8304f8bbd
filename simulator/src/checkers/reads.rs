//! Checks what the production client's reads deliver against the committed log.

use crate::checkers::committed_log::{CommittedLog, LoggedMessage};
use client::reader::{Batch, Content, Message, Messages, Position, Subscriber};
use engine::rows::EventRow;

/// Returns true if the command before a position is the one that the position describes, as far as it does.
pub fn is_on_history(position: &Position, log: &CommittedLog) -> bool {
    let logged = log.position_after(position.next_seq - 1);
    position.epoch == 0 || logged.is_some_and(|it| (it.epoch, it.time_ns) == (position.epoch, position.time_ns))
}

/// Checks that a batch has all of a stream's content from `start` to its end, once and in order. Returns the number of
/// its messages.
pub fn check_batch(content: &Content, start: &Position, batch: Batch, log: &CommittedLog) -> Result<usize, String> {
    let seqs = start.next_seq..batch.end.next_seq;
    let fail = |problem: &str| Err(format!("the batch of seqs {seqs:?} in a stream of {content:?} {problem}"));
    if !is_on_history(start, log) {
        return fail("continues from a lost command, without a rewind");
    }
    if seqs.is_empty() || batch.end.epoch == 0 || !is_on_history(&batch.end, log) {
        return fail("ends at a position that the log does not have");
    }
    let selection = match content {
        Content::Commands => {
            let blocks = log.block_of(seqs.start)..=log.block_of(seqs.end - 1);
            let blocks = blocks.filter(|index| log.end_of(index + 1) > log.end_of(*index));
            let is_equal = blocks.flat_map(|index| log.block(index)).eq(&batch.blocks);
            return if is_equal { Ok(0) } else { fail("has other blocks than the log") };
        }
        Content::Messages(Subscriber { selection: Some(selection), .. }) => selection,
        _ => {
            let rows = batch.rows.as_chunks().0.iter().map(EventRow::from_le_bytes);
            let events = log.events(seqs.clone()).skip_while(|event| *event < (start.next_seq, start.next_index));
            return if events.eq(rows.map(|row| (row.seq, row.index))) { Ok(0) } else { fail("has other events") };
        }
    };
    let Ok(messages) = Messages::select(batch, selection) else { return fail("lacks a sender") };
    let logged = log.messages_from(seqs.start).iter().take_while(|message| message.seq < seqs.end);
    let logged = Vec::from_iter(logged.filter(|message| message.is_in(selection)));
    let matches = |(index, logged)| messages.get(index).is_some_and(|message| is_same(&message, logged));
    match logged.len() == messages.count() && logged.iter().copied().enumerate().all(matches) {
        true => Ok(logged.len()),
        false => fail("has other messages than the log"),
    }
}

/// Returns true if a delivered message is this one of the log.
pub fn is_same(message: &Message, logged: &LoggedMessage) -> bool {
    (message.seq, message.session, message.reply_to) == (logged.seq, logged.session, logged.reply_to)
        && (&*message.topic, &*message.payload) == (&*logged.topic, &*logged.payload)
}
