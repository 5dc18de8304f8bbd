//! The table `transfers`.

use crate::names::transfer_kind;
use crate::scale::transfer_amount;
use crate::tables::Table;
use crate::writer::{SESSION, Writer};
use engine::command::TransferAction;
use engine::funds::DecidedTransfer;
use sequencer::log::frame::SequencedFrame;
use sequencer::replica::Replica;
use sequencer::session::users::UserName;

pub struct Row {
    seq: u64,
    time_ns: i64,
    session: u32,
    decided: DecidedTransfer,
}

impl Row {
    /// Returns the receiving owner and account of a transfer between wallets.
    fn recipient(&self) -> Option<(UserName, u32)> {
        match self.decided.transfer.action {
            TransferAction::Move { to_owner, to_account, .. } => Some((to_owner, to_account)),
            _ => None,
        }
    }
}

pub struct Transfers;

impl Table for Transfers {
    type Row = Row;

    fn apply(&mut self, frame: &SequencedFrame, replica: &Replica, rows: &mut Vec<Row>) {
        if let Some(&decided) = replica.engine().decided_transfer() {
            rows.push(Row { seq: frame.seq, time_ns: frame.time_ns, session: frame.command.session, decided });
        }
    }

    fn write(out: &mut Writer<Row>) {
        out.u64("seq", |row| row.seq);
        out.time("time", |row| row.time_ns);
        out.text("kind", |row| Some(transfer_kind(&row.decided)));
        out.padded("source", |row| Some(row.decided.transfer.source));
        out.u64("number", |row| row.decided.transfer.number);
        out.u64("withdrawal", |row| match row.decided.transfer.action {
            TransferAction::Settle { withdrawal, .. } => Some(withdrawal),
            _ => None,
        });
        out.owner(["owner", "tenant"], |row| Some(row.decided.wallet?.owner));
        out.u32("account", |row| Some(row.decided.wallet?.account));
        out.owner(["to_owner", "to_tenant"], |row| Some(row.recipient()?.0));
        out.u32("to_account", |row| Some(row.recipient()?.1));
        out.padded("asset", |row| Some(row.decided.wallet?.asset));
        out.amount("amount", |row| transfer_amount(&row.decided));
        out.name("reject_reason", |row| row.decided.result.err().unwrap_or_default());
        out.session(SESSION, |row| Some(row.session));
    }
}
