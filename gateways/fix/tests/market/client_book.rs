//! A client's book, built only from the messages that it receives.

use fix::wire::message::Parser;
use std::collections::BTreeMap;

/// The client's view of one book. Levels are keyed by entry type and price, as written in the messages.
#[derive(Clone, Debug, Default)]
pub struct ClientBook {
    /// Size and number of orders.
    pub levels: BTreeMap<(u8, String), (String, String)>,
    /// Ids of the trades that were not busted, in the order received.
    pub trades: Vec<String>,
    pub snapshots: usize,
}

impl ClientBook {
    pub fn apply(&mut self, message: &[u8]) {
        let mut parser = Parser::default();
        let message = parser.read(message).expect("fields");
        let is_snapshot = match message.kind() {
            b"W" => true,
            b"X" => false,
            _ => return,
        };
        if is_snapshot {
            self.levels.clear();
            self.snapshots += 1;
        }
        // An entry starts with MDEntryType (269) in a snapshot, and with MDUpdateAction (279) in an update.
        let delimiter_tag = if is_snapshot { 269 } else { 279 };
        let fields: Vec<_> = message.fields().collect();
        let starts: Vec<_> = (0..fields.len()).filter(|index| fields[*index].0 == delimiter_tag).collect();
        assert_eq!(message.number(268), Some(starts.len() as u64));
        let ends = starts.iter().copied().skip(1).chain([fields.len()]);
        for (start, end) in starts.iter().copied().zip(ends) {
            let get = |tag| {
                let field = fields[start..end].iter().find(|(other, _)| *other == tag);
                field.map(|(_, value)| String::from_utf8_lossy(value).into_owned())
            };
            self.apply_entry(&get);
        }
    }

    /// Reads MDEntryPx (270), MDEntrySize (271), MDEntryID (278) and NumberOfOrders (346). The types 0, 1 and 2 are
    /// bid, offer and trade; the actions 0, 1 and 2 are new, change and delete.
    fn apply_entry(&mut self, get: &dyn Fn(i32) -> Option<String>) {
        let (action, kind) = (get(279), get(269).expect("a type").as_bytes()[0]);
        match (kind, action.as_deref()) {
            (b'0' | b'1', Some("2")) => {
                let removed = self.levels.remove(&(kind, get(270).expect("a price")));
                assert!(removed.is_some(), "a deleted level must exist");
            }
            (b'0' | b'1', action) => {
                let level = (get(271).expect("a size"), get(346).expect("orders"));
                let before = self.levels.insert((kind, get(270).expect("a price")), level);
                assert_eq!(before.is_some(), action == Some("1"), "a changed level must exist, and a new one must not");
            }
            (b'2', Some("2")) => self.trades.retain(|trade| Some(trade) != get(278).as_ref()),
            (b'2', Some(_)) => self.trades.extend(get(278)),
            _ => {}
        }
    }
}
