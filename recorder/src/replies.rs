//! Looks up the replies that a client may have missed.

use crate::attribution::{session_owners, user_of_label};
use engine::rows::EventRow;
use sequencer::client::reply::Reply;
use sequencer::event_log::session_commands::{BusCommand, bus_commands};
use sequencer::log::publish::Publish;
use std::collections::{BTreeMap, BTreeSet};

/// Returns a record's first reply to each request, which is a seq and a session. With `topics`, a reply must have the
/// topic that is given for its request's seq. Returns `None` if the attribution is malformed or lacks a reply's sender.
pub fn first_replies<'a>(
    mut requests: BTreeSet<(u64, u32)>,
    topics: Option<&BTreeMap<u64, String>>,
    (rows, commands, attribution): (&'a [EventRow], &'a [u8], &[u8]),
) -> Option<Vec<Reply<'a>>> {
    let (owners, mut replies) = (session_owners(attribution)?, Vec::new());
    for command @ BusCommand { row, sender, body, .. } in bus_commands(commands, rows) {
        let Some(Publish { topic, reply_to, recipient, .. }) = command.acknowledged_message() else { continue };
        let fits = topics.is_none_or(|topics| topics.get(&reply_to).is_some_and(|own| own == topic));
        if (1..row.seq).contains(&reply_to) && fits && requests.remove(&(reply_to, recipient)) {
            let user = user_of_label(owners.get(&sender)?.0);
            let (seq, time_ns, needs_same_topic) = (row.seq, row.time_ns, topics.is_some());
            replies.push(Reply { seq, time_ns, reply_to, recipient, sender, user, needs_same_topic, body });
        }
    }
    Some(replies)
}
