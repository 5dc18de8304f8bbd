//! Encodes the funds in the event log: the changes of each event, and a venue's whole state. Both are lines of
//! tab-separated fields, which `sinks/funds.py` and [`recorder::statements`] parse. See
//! `docs/internals/event-log-format.md`.

use crate::identities::{owner_label, subject_of};
use crate::names::{Label, Named, transfer_kind};
use crate::scale::transfer_amount;
use engine::command::{Asset, TransferAction, WalletId};
use engine::event::Event;
use engine::funds::{Balance, DecidedTransfer, Posting};
use messages::define_asset_codec;
use sequencer::log::frame::CommandFrame;
use sequencer::replica::Replica;
use sequencer::session::table::Session;
use sequencer::session::users::UserName;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display, Write};

/// Divides each command's changes among its events, so that a sink can split a large auction into batches.
pub(crate) struct FundsChanges {
    has_begun: bool,
    assets: BTreeSet<[u8; 16]>,
    /// The tenants that the next event names, because a logon has no event of its own.
    tenants: Tenants,
    /// The wallets of the current event's postings.
    posted: Vec<Balance>,
    lines: Lines,
}

impl FundsChanges {
    /// Starts at a replica's position.
    pub fn of(replica: &Replica) -> Self {
        Self {
            has_begun: replica.engine().has_funds(),
            assets: replica.engine().assets().map(|asset| asset.name).collect(),
            tenants: tenants_of(replica),
            posted: Vec::new(),
            lines: Lines::default(),
        }
    }

    /// Emits the index and the changes of each event of the command that a replica with funds has just executed.
    pub fn apply(&mut self, command: &CommandFrame, replica: &Replica, mut emit: impl FnMut(u32, &str)) {
        if command.session == 0 {
            self.tenants.extend(subject_of(command).and_then(|id| tenant_of(replica.sessions().get(id)?)));
        }
        let (engine, events) = (replica.engine(), replica.events());
        let (changed, mut postings) = (engine.changed_wallets(), engine.postings());
        if events.is_empty() {
            debug_assert!(changed.is_empty(), "a wallet has changed without an event");
            return;
        }
        self.begin_command(command, replica);
        let unposted = without_postings(&changed, postings);
        let mut shares = unposted.chunks(unposted.len().div_ceil(events.len()).max(1));
        for (event, index) in events.iter().zip(0..) {
            let trade_id = match event {
                Event::Filled(fill) => Some(fill.trade_id),
                Event::TradeBusted(bust) => Some(bust.trade_id),
                _ => None,
            };
            let (own, later) = postings.split_at(postings.iter().take_while(|it| it.trade_id == trade_id).count());
            self.add_postings(own, engine.postings().len() - postings.len(), &changed);
            postings = later;
            shares.next().into_iter().flatten().for_each(|balance| self.lines.wallet(balance));
            if let Event::InstrumentDefined(defined) = event {
                self.lines.instrument(defined.instrument.id, replica);
            }
            if !self.lines.0.is_empty() {
                emit(index, &self.lines.0);
                self.lines.0.clear();
            }
        }
        assert!(postings.is_empty(), "postings are in the order of their events");
    }

    /// Adds the changes that belong to the command's first event.
    fn begin_command(&mut self, command: &CommandFrame, replica: &Replica) {
        if !std::mem::replace(&mut self.has_begun, true) {
            self.lines.add('b', &[]);
            self.tenants = tenants_of(replica);
        }
        self.lines.tenants(std::mem::take(&mut self.tenants));
        if command.template() == define_asset_codec::SBE_TEMPLATE_ID {
            let new = replica.engine().assets().filter(|asset| self.assets.insert(asset.name));
            new.for_each(|asset| self.lines.asset(&asset));
        }
        if let Some(decided) = replica.engine().decided_transfer() {
            self.lines.transfer(decided);
        }
    }

    /// Adds one event's postings, after their wallets: the total after the event, and the hold after the command.
    fn add_postings(&mut self, postings: &[Posting], first_number: usize, changed: &[Balance]) {
        self.posted.clear();
        for &Posting { wallet, total, .. } in postings.iter().rev() {
            if self.posted.iter().all(|balance| balance.wallet != wallet) {
                let balance = Balance { total, ..changed[index_of(&wallet, changed)] };
                self.lines.wallet(&balance);
                self.posted.push(balance);
            }
        }
        let index = |posting: &Posting| self.posted.iter().take_while(|it| it.wallet != posting.wallet).count();
        for ([payer, payee], number) in postings.as_chunks().0.iter().zip((first_number..).step_by(2)) {
            self.lines.add('p', &[&number, &payer.kind.name(), &index(payer), &index(payee), &payee.amount.units]);
        }
    }
}

fn index_of(wallet: &WalletId, changed: &[Balance]) -> usize {
    changed.binary_search_by_key(wallet, |balance| balance.wallet).expect("a wallet with a posting counts as changed")
}

fn without_postings<'a>(changed: &'a [Balance], postings: &[Posting]) -> Vec<&'a Balance> {
    let mut unposted = Vec::from_iter(changed.iter().map(Some));
    postings.iter().for_each(|posting| unposted[index_of(&posting.wallet, changed)] = None);
    unposted.into_iter().flatten().collect()
}

/// Returns a replica's funds; empty if it has none.
pub fn checkpoint(replica: &Replica) -> String {
    let (engine, mut lines) = (replica.engine(), Lines::default());
    if engine.has_funds() {
        lines.tenants(tenants_of(replica));
        engine.assets().for_each(|asset| lines.asset(&asset));
        engine.instruments().for_each(|instrument| lines.instrument(instrument.id, replica));
        engine.wallets().for_each(|balance| lines.wallet(&balance));
        for (source, number, wallet, amount) in engine.pending_withdrawals() {
            lines.add('t', &[&"withdraw", &Name(&source), &number, &"", &Wallet(wallet), &amount, &"", &"", &""]);
        }
    }
    lines.0
}

/// The user and the label of tenants, by their names in the engine.
type Tenants = BTreeMap<UserName, (UserName, Label)>;

fn tenants_of(replica: &Replica) -> Tenants {
    replica.sessions().iter().filter_map(|(_, session)| tenant_of(session)).collect()
}

fn tenant_of(session: &Session) -> Option<(UserName, (UserName, Label))> {
    let tenant = session.tenant.as_ref()?;
    Some((tenant.name, (session.owner, Label::from_padded(&tenant.label)?)))
}

#[derive(Default)]
struct Lines(String);

impl Lines {
    fn add(&mut self, kind: char, fields: &[&dyn Display]) {
        self.0.push(kind);
        fields.iter().for_each(|field| _ = write!(self.0, "\t{field}"));
        self.0.push('\n');
    }

    fn asset(&mut self, asset: &Asset) {
        self.add('a', &[&Name(&asset.name), &asset.decimals]);
    }

    fn instrument(&mut self, id: u32, replica: &Replica) {
        if let Some(funding) = replica.engine().funding(id) {
            self.add('i', &[&id, &Name(&funding.base.name), &Name(&funding.quote.name)]);
        }
    }

    fn tenants(&mut self, tenants: Tenants) {
        for (name, (user, label)) in tenants {
            self.add('n', &[&Owner(name), &Owner(user), &label.as_str()]);
        }
    }

    fn wallet(&mut self, Balance { wallet, total, held }: &Balance) {
        self.add('w', &[&Wallet(*wallet), &total.decimals, &total.units, &held.units]);
    }

    fn transfer(&mut self, decided: &DecidedTransfer) {
        let DecidedTransfer { transfer, result, wallet, .. } = decided;
        let (withdrawal, payee) = match transfer.action {
            TransferAction::Settle { withdrawal, .. } => (withdrawal.to_string(), "\t".into()),
            TransferAction::Move { to_owner, to_account: to, .. } => ("".into(), format!("{}\t{to}", Owner(to_owner))),
            _ => ("".into(), "\t".into()),
        };
        let wallet = wallet.map_or("\t\t".into(), |wallet| Wallet(wallet).to_string());
        let amount = transfer_amount(decided).map(|amount| amount.to_string()).unwrap_or_default();
        let reason = result.err().and_then(Named::label).map_or("", Label::as_str);
        let (kind, source) = (transfer_kind(decided), Name(&transfer.source));
        self.add('t', &[&kind, &source, &transfer.number, &withdrawal, &wallet, &amount, &payee, &reason]);
    }
}

/// A zero-padded name. A refused transfer may have any bytes there; those that are not printable ASCII become `?`.
struct Name<'a>(&'a [u8]);

impl Display for Name<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut bytes = self.0.iter().take_while(|byte| **byte != 0);
        bytes.try_for_each(|&byte| out.write_char(if matches!(byte, b' '..=b'~') { byte.into() } else { '?' }))
    }
}

struct Owner(UserName);

impl Display for Owner {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        Name(owner_label(&self.0).as_str().as_bytes()).fmt(out)
    }
}

struct Wallet(WalletId);

impl Display for Wallet {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}\t{}\t{}", Owner(self.0.owner), self.0.account, Name(&self.0.asset))
    }
}
