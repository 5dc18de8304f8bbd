//! Commands with extensions. Each extension becomes a field of its command, which then runs as usual.

use super::CommandResult;
use super::account_names::NewNames;
use crate::book::busted_lots::BustedLots;
use crate::engine::Engine;
use crate::logic::EXTENSIONS;
use crate::protocol::command::{Command, ExtendedOrder, ExtendedReplace, FundsCommand, TransferAction};
use crate::protocol::event::{Event, RejectReason};
use crate::protocol::extensions::Extensions;

impl Engine {
    /// Executes `command`, which is decoded from `body`, with the extensions in `body`.
    pub(crate) fn apply_with_extensions(
        &mut self,
        session: u32,
        mut command: Command,
        body: &[u8],
        events: &mut Vec<Event>,
    ) -> CommandResult {
        let extensions = Extensions::of(body).filter(|it| takes(&command, it)).ok_or(RejectReason::Malformed)?;
        if self.is_disabled_administrator(session, &command) {
            return Err(RejectReason::UserDisabled);
        }
        let (owner, mut new) = (self.owner_of(session), NewNames::default());
        if let Some(name) = &extensions.account {
            let number = || self.account_number(&owner, name).ok_or(RejectReason::TooManyAccounts);
            match &mut command {
                Command::MassCancel(cancel) => cancel.account = Some(number()?),
                Command::ReplaceExtended(replace) => replace.expected.account = Some(i64::from(number()?)).into(),
                Command::New(order) | Command::NewExtended(ExtendedOrder { order, .. }) => {
                    order.account = self.claim_name(owner, name, &mut new)?;
                }
                _ => {}
            }
        }
        if let (Command::ReplaceExtended(replace), Some(known)) = (&mut command, extensions.known_busts) {
            self.add_unknown_busts(session, replace, known)?;
        }
        let result = match &command {
            Command::New(order) => self.new_order(session, order, events),
            Command::MassCancel(cancel) => self.mass_cancel(session, cancel, events),
            Command::Funds(FundsCommand::Transfer(transfer)) => self
                .transfer(transfer, &extensions)
                .map(|is_repeat| self.administered(session, command.template(), is_repeat.into(), events)),
            other => self.apply_extended(session, other, events),
        };
        result.inspect_err(|_| self.forget_names(new))
    }

    /// Raises the total of a replace by the lots that were busted while it was in flight.
    fn add_unknown_busts(&mut self, session: u32, replace: &mut ExtendedReplace, known: i64) -> CommandResult {
        let slot = self.resolve(session, &replace.order)?;
        if let Some(lots @ 1..) = replace.quantity.get() {
            let unknown = (self.busted_lots.of(&self.books, slot) - known).max(0);
            replace.quantity = Some(lots.saturating_add(unknown)).into();
        }
        Ok(())
    }

    /// Prepares for logic `version`. An upgrade to [`EXTENSIONS`] counts the earlier busts that are still retained.
    pub(crate) fn reset_busted_lots(&mut self, version: u32) {
        if version < EXTENSIONS {
            self.busted_lots = BustedLots::default();
        } else if self.logic_version < EXTENSIONS {
            self.busts.busted().for_each(|trade| self.busted_lots.count(&mut self.books, trade));
        }
    }
}

/// Returns true if the command takes all of these extensions.
fn takes(command: &Command, extensions: &Extensions) -> bool {
    let Extensions { to_account, known_busts, .. } = extensions;
    let is_only_account = to_account.is_none() && known_busts.is_none();
    match command {
        Command::New(_) | Command::NewExtended(_) | Command::MassCancel(_) => is_only_account,
        Command::ReplaceExtended(_) => to_account.is_none() && known_busts.is_none_or(|lots| lots >= 0),
        Command::Funds(FundsCommand::Transfer(transfer)) => match transfer.action {
            TransferAction::Deposit { .. } | TransferAction::Withdraw { .. } => is_only_account,
            TransferAction::Move { .. } => known_busts.is_none(),
            TransferAction::Settle { .. } => false,
        },
        _ => false,
    }
}
