//! Requests with an idempotency key, on every route. The log stores a key with the checksum of its command: a retry
//! gets the original outcome, and a different command is rejected as `KeyReused`.
//!
//! The log compares bytes, but the bytes of a request depend on its time: on the id, tick size and lot size behind its
//! symbol, on the order's busts, and on the gateway's release. So a request whose key is in use is sent again in each
//! of its *variants*. The one that matches gets the original outcome.
//!
//! A single order is sent under the key itself, and leaves the key free if the gateway refuses it. For a list, the key
//! goes to a no-op that carries the list's digest, so a different list is refused before any of its orders is sent.
//! Each order then has a key of its own, which also stores its refusal, unless that is an unverified symbol.
//!
//! Gateways that predate client order ids encoded an order without one (the *old encoding*), and sent the first order
//! of a list under the key itself. Their keys outlive an upgrade by a day, so that encoding is a variant too.

mod command_key;
mod list;

pub(super) use list::KeyedList;

use crate::limits::REQUEST_ID_BYTES_MAX;
use crate::trading::body::OrderBody;
use crate::trading::codec::Codec;
use crate::trading::commands::{self, NewOrderCommand};
use crate::trading::orders::OrderTracker;
use crate::trading::problem::Problem;
use crate::trading::valid_json::ValidJson;
use command_key::CommandKey;
use engine::event::RejectReason;
use gateways::instruments::Instruments;
use sha2::{Digest, Sha256};
use std::fmt::Display;
use std::sync::Arc;

/// An idempotency key as the client has sent it.
pub type Key = Arc<[u8]>;

/// Returns true for a key that a client may use. It has no NUL, which separates it from its scope.
pub(super) fn is_valid(key: &[u8]) -> bool {
    (1..=REQUEST_ID_BYTES_MAX).contains(&key.len()) && !key.contains(&0)
}

/// Returns the key in the values of a request's `Idempotency-Key` headers.
pub fn header_key<'a>(mut values: impl Iterator<Item = &'a [u8]>) -> Result<Option<&'a [u8]>, Problem> {
    let Some(key) = values.next() else { return Ok(None) };
    if values.any(|other| other != key) {
        return Err(Problem::invalid("a request may have only one Idempotency-Key"));
    }
    let invalid = || Problem::invalid(format!("an Idempotency-Key must have 1 to {REQUEST_ID_BYTES_MAX} bytes"));
    is_valid(key).then_some(Some(key)).ok_or_else(invalid)
}

/// One command of a request.
pub struct Attempt {
    /// The command, without its key.
    pub(super) command: Vec<u8>,
    /// `None` if the command has no key, and its outcome is the request's.
    pub(super) purpose: Option<Box<Purpose>>,
}

/// The key of a command, and the meaning of its outcome.
pub(super) struct Purpose {
    key: Option<CommandKey>,
    /// True if the command has no effect, so that a timeout leaves nothing unknown.
    is_no_op: bool,
    step: Step,
}

enum Step {
    /// The outcome is the request's.
    Last,
    /// A new order, or the no-op that stands for its refusal.
    Order(KeyedOrder),
    /// The probe of an order's key, if the order's symbol is unknown but may be new.
    Unverified(KeyedOrder),
    /// The replace of this order, with the request's body.
    Replace(u64, Box<[u8]>),
    /// A cancel, with its command. No limit on keys may keep a client from cancelling.
    Cancel(Box<[u8]>),
    /// A variant of a request whose key is in use.
    Variant(Search),
    /// The no-op that reserves the key of a list.
    Reservation,
    /// The probe of an order's key, in a list that may have been sent in the old encoding.
    OldOrder(KeyedOrder),
    /// The probe of the key that follows the last order of such a list.
    OldEnd,
}

/// A new order under a key, as the client wrote it.
struct KeyedOrder {
    key: Key,
    json: Box<str>,
    index: usize,
    /// The response if the order does not fit the current instruments, unless it is the retry of one that did.
    refusal: Option<Problem>,
}

/// A command that a request has meant at some time, or the gateway's refusal at that time.
type Variant = Result<Vec<u8>, Problem>;

/// The search for the command that the log has under a key.
struct Search {
    /// Set if the variant in flight is a refusal.
    refusal: Option<Problem>,
    untried: std::vec::IntoIter<Variant>,
    /// True in a list of the old encoding, which fails as a whole.
    is_in_old_list: bool,
    /// True if the command may have an instrument that this gateway does not know, and so be none of the variants.
    is_unverified: bool,
}

/// The end of a command.
pub(super) enum Outcome {
    Accepted,
    /// The venue's `RejectReason`.
    Rejected(u8),
    /// It was not sent, or has had no result in time.
    Failed(Problem),
}

/// The consequence of an [`Outcome`].
pub(super) enum Verdict {
    /// This is the request's outcome.
    Stands(Outcome),
    /// The request continues with another command.
    Send(Attempt),
    /// The whole HTTP request fails, even if it is a list.
    Abort(Problem),
    /// The list continues with its next stage.
    Continue,
    /// The key of the list is in use for something else than this list's digest.
    ListReused,
    /// The venue has refused the key of the list, and so each of its orders.
    ListRejected(u8),
}

impl Attempt {
    /// Creates a command without a key.
    pub(super) fn plain(command: Vec<u8>) -> Self {
        Self { command, purpose: None }
    }

    fn new(command: Vec<u8>, key: Option<CommandKey>, is_no_op: bool, step: Step) -> Self {
        Self { command, purpose: Some(Box::new(Purpose { key, is_no_op, step })) }
    }

    fn probe_of(key: CommandKey, step: Step) -> Self {
        Self::new(commands::no_op(), Some(key.probe()), true, step)
    }

    /// Creates the no-op that is rejected as `KeyReused` if the log has a command under a key and its scope.
    pub fn probe(key: &[u8], scope: &str) -> Self {
        Self::probe_of(CommandKey::scoped(key, scope), Step::Last)
    }

    /// Creates a cancel. Its key is scoped to its request, because clients reuse an order's key for requests about it.
    pub fn cancel(command: Vec<u8>, key: Option<&[u8]>, scope: impl Display) -> Self {
        let Some(key) = key else { return Self::plain(command) };
        let step = Step::Cancel(command[..].into());
        Self::new(command, Some(CommandKey::scoped(key, scope)), false, step)
    }

    /// Creates the no-op whose seq marks the start of a request with several cancels. A retry gets the same seq.
    pub fn cancel_marker(key: Option<&[u8]>, scope: &str) -> Self {
        let command = [&commands::no_op()[..], b"cancel"].concat();
        let step = Step::Cancel(command[..].into());
        Self::new(command, key.map(|key| CommandKey::scoped(key, scope)), true, step)
    }

    /// Creates the replace that the `body` of a PATCH requests.
    pub(super) fn replace(command: Vec<u8>, key: Option<&[u8]>, order_id: u64, body: &[u8]) -> Self {
        let Some(key) = key else { return Self::plain(command) };
        let key = CommandKey::scoped(key, format_args!("PATCH {order_id}"));
        Self::new(command, Some(key), false, Step::Replace(order_id, body.into()))
    }

    /// Creates the command of an order that has no key, or has one to itself.
    pub(super) fn order(
        body: &OrderBody,
        key: Option<&Key>,
        orders: &mut OrderTracker,
        instruments: &Instruments,
    ) -> Result<Self, Problem> {
        let command = NewOrderCommand::new(body, key.map(|key| &key[..]), 0, instruments);
        let Some(key) = key else { return Ok(Self::plain(command?.encode(orders))) };
        let step =
            |refusal| Step::Order(KeyedOrder { key: Arc::clone(key), json: body.json.into(), index: 0, refusal });
        let was_valid = || NewOrderCommand::variants(body, key, 0, instruments).iter().any(Result::is_ok);
        match command {
            Ok(command) => Ok(Self::new(command.encode(orders), Some(CommandKey::new(key)), false, step(None))),
            Err(problem) if was_valid() => Ok(Self::probe_of(CommandKey::new(key), step(Some(problem)))),
            Err(problem) => Err(problem),
        }
    }

    /// Returns the gateway's refusal of an order that is only sent for the sake of its key.
    pub(super) fn refusal(&self) -> Option<&Problem> {
        match &self.purpose.as_ref()?.step {
            Step::Order(order) => order.refusal.as_ref(),
            _ => None,
        }
    }

    /// Turns the refusal of an unknown symbol into a probe, which leaves the key free for a retry.
    pub(super) fn mark_symbol_unverified(&mut self) {
        if self.refusal().is_some_and(Problem::is_unknown_instrument)
            && let Some(Purpose { key: Some(key), step: Step::Order(order), .. }) = self.purpose.take().map(|own| *own)
        {
            *self = Self::probe_of(key, Step::Unverified(order));
        }
    }

    /// Returns the command with its key, if it has one.
    pub(super) fn keyed_command(&self) -> Option<Vec<u8>> {
        Some(self.purpose.as_ref()?.key?.attach_to(&self.command))
    }
}

impl Purpose {
    /// Decides what follows from the command's outcome.
    pub(super) fn on_outcome(self, outcome: Outcome, orders: &OrderTracker, codec: &Codec) -> Verdict {
        let Self { key, is_no_op, step } = self;
        let outcome = match outcome {
            Outcome::Failed(Problem { status: 504, .. }) if is_no_op => Outcome::Failed(Problem::venue_busy()),
            outcome => outcome,
        };
        let Some(key) = key else { return Verdict::Stands(outcome) };
        if outcome.is(RejectReason::KeyReused) {
            return on_key_in_use(key.lasting(), step, orders, codec);
        }
        match (step, outcome) {
            (Step::Cancel(command), outcome) if outcome.is(RejectReason::TooManyKeys) => {
                Verdict::Send(Attempt::new(command.into(), None, is_no_op, Step::Last))
            }
            (Step::Order(_), Outcome::Failed(problem)) if key.is_probe() => Verdict::Abort(problem),
            (
                Step::Reservation
                | Step::OldOrder(_)
                | Step::OldEnd
                | Step::Variant(Search { is_in_old_list: true, .. }),
                Outcome::Failed(problem),
            ) => Verdict::Abort(problem),
            (_, Outcome::Failed(problem)) => Verdict::Stands(Outcome::Failed(problem)),
            (Step::Order(KeyedOrder { refusal, .. }) | Step::Variant(Search { refusal, .. }), outcome) => {
                Verdict::Stands(refusal.map_or(outcome, Outcome::Failed))
            }
            (Step::Unverified(_), _) => Verdict::Stands(Outcome::Failed(Problem::symbol_unverified())),
            (Step::Reservation, Outcome::Rejected(reason)) => Verdict::ListRejected(reason),
            (Step::Reservation | Step::OldEnd, _) => Verdict::Continue,
            (Step::OldOrder(order), _) => {
                // The old encoding sent nothing for a refused order. The last variant, an unknown symbol, would let
                // any order pass for one.
                let mut variants = order.variants(&codec.instruments);
                variants.truncate((variants.len() - 1).max(1));
                match variants.into_iter().find_map(Result::err) {
                    Some(refusal) => Verdict::Stands(Outcome::Failed(refusal)),
                    None => abort_as_reused(codec),
                }
            }
            (Step::Last | Step::Replace(..) | Step::Cancel(_), outcome) => Verdict::Stands(outcome),
        }
    }
}

/// Continues the search for the command that the log has under `key`.
fn on_key_in_use(key: CommandKey, step: Step, orders: &OrderTracker, codec: &Codec) -> Verdict {
    let old_encodings = |variants: &[Variant]| {
        Vec::from_iter(variants.iter().flatten().map(|command| Ok(key.in_old_encoding(command))))
    };
    let is_unverified = matches!(step, Step::Unverified(_) | Step::Variant(Search { is_unverified: true, .. }));
    let (mut untried, is_in_old_list) = match step {
        Step::Order(order) | Step::Unverified(order) => {
            let mut variants = order.variants(&codec.instruments);
            variants.append(&mut old_encodings(&variants));
            (variants.into_iter(), false)
        }
        Step::OldOrder(order) => (old_encodings(&order.variants(&codec.instruments)).into_iter(), true),
        Step::Replace(order_id, body) => {
            let earlier = commands::replaces_before_busts(order_id, &body, orders, &codec.instruments);
            (Vec::from_iter(earlier.into_iter().map(Ok)).into_iter(), false)
        }
        Step::Variant(search) => (search.untried, search.is_in_old_list),
        Step::Reservation => return Verdict::ListReused,
        Step::OldEnd => return abort_as_reused(codec), // the original is longer
        Step::Last | Step::Cancel(_) => Default::default(),
    };
    let (command, refusal) = match untried.next() {
        Some(variant) => command_of(variant),
        None if is_in_old_list => return abort_as_reused(codec),
        None if is_unverified => return Verdict::Stands(Outcome::Failed(Problem::symbol_unverified())),
        None => return Verdict::Stands(Outcome::Rejected(RejectReason::KeyReused as u8)),
    };
    let is_no_op = refusal.is_some();
    Verdict::Send(Attempt::new(
        command,
        Some(key),
        is_no_op,
        Step::Variant(Search { refusal, untried, is_in_old_list, is_unverified }),
    ))
}

fn abort_as_reused(codec: &Codec) -> Verdict {
    Verdict::Abort(codec.rejected(RejectReason::KeyReused as u8))
}

/// Returns an order's command, or else the no-op that stands for its refusal in the log, and that refusal.
fn command_of(variant: Variant) -> (Vec<u8>, Option<Problem>) {
    match variant {
        Ok(command) => (command, None),
        Err(refusal) => {
            let digits =
                String::from_iter(Sha256::digest(&refusal.message)[..8].iter().map(|byte| format!("{byte:02x}")));
            ([&commands::no_op()[..], b"refused=", digits.as_bytes()].concat(), Some(refusal))
        }
    }
}

impl KeyedOrder {
    /// Returns all that the gateway may have made of this order, at any time in the history of its symbol.
    fn variants(&self, instruments: &Instruments) -> Vec<Variant> {
        let body = ValidJson::parse(&self.json).and_then(|json| OrderBody::parse(json, None));
        let variants =
            NewOrderCommand::variants(&body.expect("it was parsed before"), &self.key, self.index, instruments);
        variants.into_iter().map(|variant| variant.map(|command| command.encode_keyed())).collect()
    }
}

impl Outcome {
    fn is(&self, reason: RejectReason) -> bool {
        matches!(self, Self::Rejected(own) if *own == reason as u8)
    }
}
