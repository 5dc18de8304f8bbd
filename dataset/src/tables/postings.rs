//! The table `postings`.

use crate::tables::Table;
use crate::writer::{Priced, Writer};
use engine::command::WalletId;
use engine::fees::Amount;
use sequencer::log::frame::SequencedFrame;
use sequencer::replica::{Position, Replica};

pub struct Row {
    seq: u64,
    time_ns: i64,
    posting: u32,
    kind: &'static str,
    wallet: WalletId,
    amount: Amount,
    balance: Amount,
    trade_id: Option<u64>,
    instrument: Option<u32>,
    /// The source and number of a transfer.
    transfer: Option<([u8; 16], u64)>,
}

impl Priced for Row {
    fn instrument(&self) -> Option<u32> {
        self.instrument
    }
}

pub struct Postings {
    first_seq: u64,
    /// The balances before the first command. They wait for it, because a scan drops the rows of earlier commands.
    opening: Vec<Row>,
}

impl Postings {
    pub fn new(replica: &Replica, first_seq: u64) -> Self {
        let is_at_start = replica.position().seq + 1 >= first_seq;
        Self { first_seq, opening: if is_at_start { opening_rows(replica) } else { Vec::new() } }
    }
}

fn opening_rows(replica: &Replica) -> Vec<Row> {
    let Position { seq, time_ns, .. } = replica.position();
    let balances = replica.engine().wallets().filter(|balance| balance.total.units != 0);
    let rows = balances.zip(0..).map(|(balance, posting)| Row {
        seq,
        time_ns,
        posting,
        kind: "opening",
        wallet: balance.wallet,
        amount: balance.total,
        balance: balance.total,
        trade_id: None,
        instrument: None,
        transfer: None,
    });
    rows.collect()
}

impl Table for Postings {
    type Row = Row;

    fn apply(&mut self, frame: &SequencedFrame, replica: &Replica, rows: &mut Vec<Row>) {
        if frame.seq + 1 == self.first_seq {
            self.opening = opening_rows(replica);
            return;
        }
        rows.extend(std::mem::take(&mut self.opening));
        let transfer = replica.engine().decided_transfer().map(|it| (it.transfer.source, it.transfer.number));
        rows.extend(replica.engine().postings().iter().zip(0..).map(|(it, posting)| Row {
            seq: frame.seq,
            time_ns: frame.time_ns,
            posting,
            kind: it.kind.name(),
            wallet: it.wallet,
            amount: it.amount,
            balance: it.total,
            trade_id: it.trade_id,
            instrument: it.instrument,
            transfer: transfer.filter(|_| it.trade_id.is_none()),
        }));
    }

    fn finish(&mut self, _: &Replica, rows: &mut Vec<Row>) {
        rows.append(&mut self.opening);
    }

    fn write(out: &mut Writer<Row>) {
        out.u64("seq", |row| row.seq);
        out.u32("posting", |row| row.posting);
        out.time("time", |row| row.time_ns);
        out.text("kind", |row| Some(row.kind));
        out.owner(["owner", "tenant"], |row| Some(row.wallet.owner));
        out.u32("account", |row| row.wallet.account);
        out.padded("asset", |row| Some(row.wallet.asset));
        out.amount("amount", |row| Some(row.amount));
        out.amount("balance", |row| Some(row.balance));
        out.u64("trade_id", |row| row.trade_id);
        out.instrument(|_| None);
        out.padded("source", |row| Some(row.transfer?.0));
        out.u64("number", |row| Some(row.transfer?.1));
    }
}
