//! The owners' statements, derived from the changes of funds in the event log. Each entry links to its owner's previous
//! one, so the index is only ever appended to, and a page costs one lookup per entry. See
//! `docs/internals/event-log-format.md`. Functions return `None` for malformed input.

use crate::encoding::{Decoder, Encoder};
use engine::order_state::trade_id;
use engine::rows::EventRow;
use std::collections::BTreeMap;

/// An event's seq and index. Seq 0 precedes all events.
pub type Position = (u64, u32);

/// Kind, account, asset, decimals, amount, and the wallet's total after it.
pub type Posting<'a> = (&'a str, u32, &'a str, u8, i128, i128);

/// Time, trade id, instrument, a transfer's source and number, and one owner's postings of an event.
pub type Entry<'a> = (i64, u64, u32, &'a str, u64, Vec<Posting<'a>>);

/// A record's changes of funds, each with the index of its event's row.
pub type Texts<'a> = Vec<(usize, &'a str)>;

/// A chunk ends with the event that fills this size. It then fits two pages, which a lookup reads whole.
const CHUNK_BYTES: usize = 7_800;

/// The position of each owner's newest entry.
pub struct Heads {
    by_owner: BTreeMap<u128, Position>,
    /// Any other owner has no entry after this position.
    others: Position,
}

impl Heads {
    /// Starts after `seq`. If the `funds` there are known, only the owners of their wallets can have earlier entries.
    pub fn after(seq: u64, funds: Option<&str>) -> Option<Self> {
        let (end, mut changes) = ((seq, u32::MAX), Changes::default());
        changes.parse(funds.unwrap_or_default())?;
        let by_owner =
            changes.wallets.iter().map(|wallet| Some((key_of(wallet.owner)?, end))).collect::<Option<_>>()?;
        Some(Self { by_owner, others: if funds.is_some() { (0, 0) } else { end } })
    }

    /// Returns the position of the owner's newest entry, or an upper bound if that precedes the index.
    pub fn of(&self, owner: &str) -> Position {
        *key_of(owner).and_then(|key| self.by_owner.get(&key)).unwrap_or(&self.others)
    }

    /// Advances over a record that is stored already.
    pub fn replay(&mut self, texts: Vec<(Position, &str)>) -> Option<()> {
        let mut changes = Changes::default();
        for (position, text) in texts.into_iter().filter(|(_, text)| has_postings(text)) {
            changes.parse(text)?;
            for owner in &changes.owners {
                self.by_owner.insert(key_of(owner)?, position);
            }
        }
        Some(())
    }

    /// Advances over a new record. Returns the chunks of its entries, each with its first position.
    pub fn append(&mut self, texts: Texts, rows: &[EventRow]) -> Option<Vec<(Position, Vec<u8>)>> {
        let (mut chunks, mut changes, mut body) = (Vec::<(Position, Vec<u8>)>::new(), Changes::default(), Vec::new());
        for (row, text) in texts.into_iter().filter(|(_, text)| has_postings(text)) {
            changes.parse(text)?;
            let (event, position) = (&rows[row], (rows[row].seq, rows[row].index));
            if !changes.owners.is_empty() && chunks.last().is_none_or(|(_, chunk)| chunk.len() >= CHUNK_BYTES) {
                chunks.push((position, Vec::new()));
            }
            for owner in &changes.owners {
                body.clear();
                let previous = self.by_owner.insert(key_of(owner)?, position).unwrap_or(self.others);
                write_position(previous, &mut Encoder(&mut body));
                write_entry(changes.entry(owner, event), &mut Encoder(&mut body));
                let out = &mut Encoder(&mut chunks.last_mut()?.1);
                write_position(position, out);
                out.bytes(owner.as_bytes());
                out.bytes(&body);
            }
        }
        Some(chunks)
    }

    /// Encodes the heads.
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        let out = &mut Encoder(&mut bytes);
        write_position(self.others, out);
        out.count(self.by_owner.len());
        for (owner, position) in &self.by_owner {
            out.unsigned(*owner);
            write_position(*position, out);
        }
        bytes
    }

    /// Reverses [`Heads::encode`].
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let input = &mut Decoder(bytes);
        let others = read_position(input)?;
        let heads = input.list(|input| Some((input.unsigned()?, read_position(input)?)))?;
        Some(Self { by_owner: BTreeMap::from_iter(heads), others })
    }
}

/// Returns the owner's entry at `position` if the chunk has it, with the position of the previous one.
pub fn find<'a>(chunk: &'a [u8], owner: &str, position: Position) -> Option<(Entry<'a>, Position)> {
    let input = &mut Decoder(chunk);
    loop {
        let (key, body) = ((read_position(input)?, input.bytes()?), &mut Decoder(input.bytes()?));
        if key == (position, owner.as_bytes()) {
            let previous = read_position(body)?;
            return Some((read_entry(body)?, previous));
        }
    }
}

/// Returns an owner's entries in a record, without the index.
pub fn scan<'a>(texts: Texts<'a>, rows: &[EventRow], owner: &str) -> Option<Vec<(Position, Entry<'a>)>> {
    let (mut entries, mut changes) = (Vec::new(), Changes::default());
    for (row, text) in texts.into_iter().filter(|(_, text)| text.contains(owner)) {
        changes.parse(text)?;
        if changes.owners.contains(&owner) {
            entries.push(((rows[row].seq, rows[row].index), changes.entry(owner, &rows[row])));
        }
    }
    Some(entries)
}

/// Most events change only a hold, and need not be parsed.
fn has_postings(text: &str) -> bool {
    text.contains("\np\t")
}

fn key_of(owner: &str) -> Option<u128> {
    let mut name = [0; size_of::<u128>()];
    name.get_mut(..owner.len())?.copy_from_slice(owner.as_bytes());
    Some(u128::from_le_bytes(name))
}

struct Wallet<'a> {
    owner: &'a str,
    account: u32,
    asset: &'a str,
    decimals: u8,
    total: i128,
}

/// One event's changes of funds, as `dataset/src/funds_changes.rs` writes them.
#[derive(Default)]
struct Changes<'a> {
    wallets: Vec<Wallet<'a>>,
    /// Kind, index in `wallets`, and amount.
    postings: Vec<(&'a str, usize, i128)>,
    /// The owners with a posting, except the venue's own.
    owners: Vec<&'a str>,
    /// The source and the number of the transfer; for a payout, those of its withdrawal.
    transfer: (&'a str, u64),
}

impl<'a> Changes<'a> {
    fn parse(&mut self, text: &'a str) -> Option<()> {
        self.wallets.clear();
        self.postings.clear();
        self.owners.clear();
        self.transfer = ("", 0);
        for line in text.split_terminator('\n') {
            let mut fields = line.split(['\t']); // faster than a search, because fields are short
            let [tag, rest @ ..]: [_; 6] = std::array::from_fn(|_| fields.next().unwrap_or_default());
            match (tag, rest) {
                ("w", [owner, account, asset, decimals, total]) => {
                    let (account, decimals, total) =
                        (account.parse().ok()?, decimals.parse().ok()?, total.parse().ok()?);
                    self.wallets.push(Wallet { owner, account, asset, decimals, total });
                }
                ("p", [_, kind, payer, payee, units]) => {
                    let units: i128 = units.parse().ok()?;
                    self.post(kind, payer.parse().ok()?, -units)?;
                    self.post(kind, payee.parse().ok()?, units)?;
                }
                ("t", [_, source, number, "", _] | [_, source, _, number, _]) => {
                    self.transfer = (source, number.parse().ok()?);
                }
                _ => {}
            }
        }
        Some(())
    }

    fn post(&mut self, kind: &'a str, wallet: usize, units: i128) -> Option<()> {
        let owner = self.wallets.get(wallet)?.owner;
        if !owner.starts_with("venue ") && !self.owners.contains(&owner) {
            self.owners.push(owner);
        }
        self.postings.push((kind, wallet, units));
        Some(())
    }

    fn entry(&self, owner: &str, event: &EventRow) -> Entry<'a> {
        let own = self.postings.iter().enumerate().filter(|(_, posting)| self.wallets[posting.1].owner == owner);
        let postings = own.map(|(at, &(kind, wallet, units))| {
            let later: i128 = self.postings[at + 1..].iter().filter(|it| it.1 == wallet).map(|it| it.2).sum();
            let Wallet { account, asset, decimals, total, .. } = self.wallets[wallet];
            (kind, account, asset, decimals, units, total - later)
        });
        let (trade, instrument) = if event.is_two_sided() { (trade_id(event), event.instrument) } else { (0, 0) };
        (event.time_ns, trade, instrument, self.transfer.0, self.transfer.1, postings.collect())
    }
}

fn write_position((seq, index): Position, out: &mut Encoder) {
    out.unsigned(seq);
    out.unsigned(index);
}

fn read_position(input: &mut Decoder) -> Option<Position> {
    Some((input.unsigned()?, input.unsigned()?))
}

fn write_entry((time_ns, trade_id, instrument, source, number, postings): Entry, out: &mut Encoder) {
    out.signed(time_ns);
    out.unsigned(trade_id);
    out.unsigned(instrument);
    out.bytes(source.as_bytes());
    out.unsigned(number);
    out.count(postings.len());
    for (kind, account, asset, decimals, units, total) in postings {
        out.bytes(kind.as_bytes());
        out.unsigned(account);
        out.bytes(asset.as_bytes());
        out.unsigned(decimals);
        out.signed(units);
        out.signed(total);
    }
}

fn read_entry<'a>(input: &mut Decoder<'a>) -> Option<Entry<'a>> {
    let text = |input: &mut Decoder<'a>| str::from_utf8(input.bytes()?).ok();
    let posting = |input: &mut Decoder<'a>| {
        Some((text(input)?, input.unsigned()?, text(input)?, input.unsigned()?, input.signed()?, input.signed()?))
    };
    Some((input.signed()?, input.unsigned()?, input.unsigned()?, text(input)?, input.unsigned()?, input.list(posting)?))
}
