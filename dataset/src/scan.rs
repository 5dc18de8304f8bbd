//! One pass over a table: frames in, batches out.

use crate::batch::Batch;
use crate::client_ids::{ClientIds, may_be_named};
use crate::fix_fields::FixOrders;
use crate::identities::Identities;
use crate::listings::Listings;
use crate::tables::Table;
use crate::tables::commands::Commands;
use crate::tables::instruments::Instruments;
use crate::tables::messages::Messages;
use crate::tables::order_events::OrderEvents;
use crate::tables::postings::Postings;
use crate::tables::quotes::Quotes;
use crate::tables::sessions::Sessions;
use crate::tables::trades::Trades;
use crate::tables::transfers::Transfers;
use crate::writer::{Output, Writer};
use engine::event::Event;
use fix::client::SessionState;
use recorder::ledger::Ledger;
use sequencer::log::frame::SequencedFrame;
use sequencer::replica::Replica;

/// Rows that are turned into columns at once: few enough to stay in the first-level cache meanwhile.
const ROWS_PER_WRITE: usize = 128;

/// A table with the rows that are not yet in columns.
struct Pending<T: Table> {
    table: T,
    rows: Vec<T::Row>,
}

/// A [`Pending`] table of any kind.
trait AnyTable: Send {
    fn apply(&mut self, frame: &SequencedFrame, replica: &Replica, output: Option<&mut Output>);
    fn finish(&mut self, replica: &Replica);
    fn flush(&mut self, output: &mut Output);
}

impl<T: Table> AnyTable for Pending<T> {
    fn apply(&mut self, frame: &SequencedFrame, replica: &Replica, output: Option<&mut Output>) {
        self.table.apply(frame, replica, &mut self.rows);
        match output {
            Some(output) if self.rows.len() >= ROWS_PER_WRITE => self.flush(output),
            Some(_) => {}
            None => self.rows.clear(),
        }
    }

    fn finish(&mut self, replica: &Replica) {
        self.table.finish(replica, &mut self.rows);
    }

    #[inline(never)]
    fn flush(&mut self, output: &mut Output) {
        T::write(&mut Writer::new(&self.rows, output));
        self.rows.clear();
    }
}

fn boxed(table: impl Table + 'static) -> Box<dyn AnyTable> {
    Box::new(Pending { table, rows: Vec::new() })
}

/// Computes a table from the frames that a replica executes.
pub struct Scan {
    table: Box<dyn AnyTable>,
    output: Output,
    first_seq: u64,
    /// The id of the last trade before the scan's start.
    unseen_trade_id: u64,
    /// True once a row busts a trade from before the start. Its ids and users need a scan that starts earlier.
    pub has_unseen_bust: bool,
}

impl Scan {
    /// Starts at a replica's position, for the rows from `first_seq` on. `ledger` must be at the same position, and
    /// `decimals` must not exceed 18. Returns `None` if there is no such table.
    pub fn new(
        name: &str,
        replica: &mut Replica,
        ledger: Option<&Ledger<SessionState>>,
        first_seq: u64,
        decimals: u8,
    ) -> Option<Self> {
        if matches!(name, "postings" | "transfers") {
            replica.record_postings();
        }
        let ids = || ClientIds::of(replica, ledger);
        let mut table = match name {
            "commands" => boxed(Commands::new(replica, ids())),
            "order_events" => boxed(OrderEvents::new(replica, ids(), FixOrders::of(ledger))),
            "trades" => boxed(Trades::new(ids())),
            "quotes" => boxed(Quotes::new(replica)),
            "sessions" => boxed(Sessions::new(replica, first_seq)),
            "instruments" => boxed(Instruments),
            "messages" => boxed(Messages),
            "postings" => boxed(Postings::new(replica, first_seq)),
            "transfers" => boxed(Transfers),
            _ => return None,
        };
        let (identities, mut listings) = (Identities::of(replica), Listings::new(decimals));
        replica.engine().instruments().for_each(|instrument| listings.add(instrument, replica.engine()));
        let mut output = Output::new(identities, listings);
        table.flush(&mut output); // defines the columns
        Some(Self {
            table,
            output,
            first_seq,
            unseen_trade_id: replica.engine().last_trade_id(),
            has_unseen_bust: false,
        })
    }

    /// Learns the tenants of a later state, because a tenant can get a deposit before its first logon names it.
    pub fn add_tenants(&mut self, later: &Replica) {
        later.sessions().iter().for_each(|(_, session)| self.output.identities.add_tenant(session));
    }

    /// Adds the rows of the frame that the replica has just executed.
    #[inline]
    pub fn apply(&mut self, frame: &SequencedFrame, replica: &Replica) {
        self.output.identities.apply(&frame.command, replica);
        match replica.events().first() {
            Some(Event::InstrumentDefined(_) | Event::Administered(_)) => self.add_listings(replica),
            Some(Event::TradeBusted(bust)) if frame.seq >= self.first_seq && bust.trade_id <= self.unseen_trade_id => {
                self.has_unseen_bust |= [bust.first, bust.second].iter().any(|it| may_be_named(it.session, replica));
            }
            _ => {}
        }
        self.table.apply(frame, replica, (frame.seq >= self.first_seq).then_some(&mut self.output));
    }

    #[cold]
    fn add_listings(&mut self, replica: &Replica) {
        for event in replica.events() {
            if let Event::InstrumentDefined(defined) = event {
                self.table.flush(&mut self.output); // earlier rows must not get the new symbol
                self.output.listings.add(&defined.instrument, replica.engine());
            }
        }
    }

    /// Adds the rows that depend on the replica's final state.
    pub fn finish(&mut self, replica: &Replica) {
        self.table.finish(replica);
    }

    /// Returns the rows so far. Fails with a message if a value does not fit its column.
    pub fn batch(&mut self) -> Result<&mut Batch, String> {
        self.table.flush(&mut self.output);
        self.output.error.clone().map_or(Ok(&mut self.output.batch), Err)
    }

    /// Puts back the batch that was moved out of [`Scan::batch`].
    pub fn restore(&mut self, batch: Batch) {
        self.output.batch = batch;
    }
}
