//! Generates a simulated client's commands: orders of every kind in small books, changes to orders that may be gone,
//! control commands, and garbage.

use crate::actors::controls::{self, Controls, INSTRUMENTS};
use crate::actors::markets;
use crate::actors::origins::Origins;
use crate::context::Context;
use crate::environment::random::Random;
use engine::limits::COMMAND_BODY_BYTES_MAX;
use engine::message;
use engine::rows::{ALL_INSTRUMENTS, CommandRow, NO_PRICE, encode_command};
use messages::roles::Roles;
use messages::{define_instrument_codec, logoff_codec};
use messages::{exec_inst::ExecInst, optional_side::OptionalSide, self_trade_prevention::SelfTradePrevention};
use messages::{ord_type::OrdType, side::Side, time_in_force::TimeInForce};
use sequencer::log::frame::MessageHeader;
use sequencer::session::names::SessionName;
use sequencer::session::users::User;

const PRICE: (i64, i64) = (95, 105);
/// Distance from the mid price of orders that rarely trade.
const PASSIVE_OFFSET: (i64, i64) = (20, 90);
const MID_PRICE: i64 = 100;
const QUANTITY: (i64, i64) = (1, 20);
const ACCOUNTS: u64 = 4;
const EXPIRES_IN_NS: (i64, i64) = (-100_000, 20_000_000);
/// Number of its own orders that a client remembers in order to change them.
const RECENT_MAX: usize = 16;

/// Generator of one client's commands.
pub struct Workload {
    last_id: u64,
    recent_ids: Vec<u64>,
    controls: Controls,
    origins: Origins,
    /// True if the client's orders rest far from the mid price and accumulate, so that a mass cancel takes several
    /// frames.
    accumulates: bool,
    /// True if the client waits for all responses before sending, like a strategy that reacts to each result.
    waits: bool,
    admin_role: AdminRole,
    roles: Roles,
    /// In a funded run, the current instrument id of each market.
    funded_ids: Option<[u32; INSTRUMENTS as usize]>,
    /// The unsent rest of [`markets::setup`].
    setup: Vec<Vec<u8>>,
}

/// A client's use of administration commands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AdminRole {
    /// Has the role, and sends them.
    Authorised,
    /// Lacks the role, and sends them anyway.
    Unauthorised,
    /// Sends none.
    Inactive,
}

impl AdminRole {
    /// Chooses by the user's role, and by whether the run has the operator fault.
    pub fn of(user: &User, has_operator: bool) -> Self {
        match (has_operator, user.roles.get_administer()) {
            (true, true) => Self::Authorised,
            (true, false) => Self::Unauthorised,
            (false, _) => Self::Inactive,
        }
    }
}

impl Workload {
    /// Creates a workload with a random profile.
    pub fn new(random: &mut Random, roles: Roles, admin_role: AdminRole) -> Self {
        let accumulates = random.one_in(2);
        let waits = !accumulates && random.one_in(2);
        let (recent_ids, controls, origins, funded_ids, setup) = Default::default();
        Self { last_id: 0, recent_ids, controls, origins, accumulates, waits, admin_role, roles, funded_ids, setup }
    }

    /// Returns true if the client sends larger bursts than others.
    pub fn is_bursty(&self) -> bool {
        self.accumulates
    }

    /// Returns true if the client waits for all responses before sending.
    pub fn waits_for_responses(&self) -> bool {
        self.waits
    }

    /// Returns the body of the next command, sometimes with an origin.
    pub fn next(&mut self, random: &mut Random, context: &mut Context) -> Vec<u8> {
        if let Some(command) = self.funds_command(random, context) {
            return command;
        }
        let now_ns = context.now_ns;
        match random.below(40) {
            0 => self.origins.set_numbers(random),
            1..=2 => {
                let order = self.new_order(random);
                self.origins.with_key(random, order)
            }
            3..=4 => self.origins.recent_keyed(random).unwrap_or_else(|| self.new_order(random)),
            5 => {
                let command = self.body(random, now_ns);
                self.origins.with_number(random, command)
            }
            6 if self.funded_ids.is_some() => {
                let (mut order, account) = (self.new_order(random), markets::account_name(self.account(random)));
                engine::extensions::Extensions { account, ..Default::default() }.append_to(&mut order);
                order
            }
            _ => self.body(random, now_ns),
        }
    }

    /// In a funded run, looks up the markets, and sometimes returns a transfer or a command that administers them.
    fn funds_command(&mut self, random: &mut Random, context: &mut Context) -> Option<Vec<u8>> {
        let (treasury, committed) = (context.treasury.as_mut()?, context.checker.follower());
        let ids = std::array::from_fn(|index| markets::current_id(index as u32 + 1, committed.engine()));
        let is_first = self.funded_ids.replace(ids).is_none();
        if self.roles.get_administer() && self.setup.is_empty() && (is_first || random.one_in(30)) {
            self.setup = markets::setup(random, committed.engine());
        }
        let lacks_funds = committed.engine().last_trade_id() == 0;
        self.setup.pop().or_else(|| match random.below(200) {
            0 => Some(treasury.next(random, committed)),
            1 if self.admin_role != AdminRole::Inactive => Some(markets::admin_command(random, committed)),
            2..20 if self.admin_role == AdminRole::Authorised => Some(markets::admin_command(random, committed)),
            index if self.roles.get_treasury() && index >= if lacks_funds { 100 } else { 165 } => {
                Some(treasury.next(random, committed))
            }
            _ => None,
        })
    }

    /// Returns the instrument id of one of the first `count` markets.
    fn instrument(&self, random: &mut Random, count: i64) -> u32 {
        let market = random.between(1, count) as u32;
        self.funded_ids.and_then(|ids| ids.get(market as usize - 1).copied()).unwrap_or(market)
    }

    fn account(&self, random: &mut Random) -> u32 {
        let has_funds = self.funded_ids.is_some() && !random.one_in(20);
        if has_funds { markets::funded_account(random) } else { random.below(ACCOUNTS) as u32 }
    }

    fn body(&mut self, random: &mut Random, now_ns: i64) -> Vec<u8> {
        match random.below(200) {
            0..=1 => garbage(random),
            2..=4 => define_instrument(1 + random.below(u64::from(INSTRUMENTS)) as u32),
            5..=10 if self.admin_role == AdminRole::Authorised => self.controls.admin_command(random, now_ns),
            5 if self.admin_role == AdminRole::Unauthorised && random.one_in(5) => {
                self.controls.admin_command(random, now_ns)
            }
            11..=13 if self.accumulates && !random.one_in(4) => self.new_order(random),
            11..=13 => self.controls.session_command(random),
            14 if !self.accumulates || random.one_in(2) => mass_cancel(random),
            15 if random.one_in(4) => controls::logoff(),
            16..=109 => self.new_order(random),
            110..=149 => self.extended_order(random, now_ns),
            _ if self.accumulates && !random.one_in(4) => self.new_order(random),
            index => self.amend_order(random, 11 + (index % 3) as u8),
        }
    }

    fn next_id(&mut self, random: &mut Random) -> u64 {
        self.last_id += u64::from(!random.one_in(50)); // occasionally reuses an id
        if self.recent_ids.len() == RECENT_MAX {
            self.recent_ids.remove(0);
        }
        self.recent_ids.push(self.last_id);
        self.last_id
    }

    fn price(&self, random: &mut Random, side: i64) -> i64 {
        // Passive orders would soon hold all of a wallet.
        if !self.accumulates || self.funded_ids.is_some() || random.one_in(10) {
            return random.between(PRICE.0, PRICE.1);
        }
        let offset = random.between(PASSIVE_OFFSET.0, PASSIVE_OFFSET.1);
        if side == 1 { MID_PRICE - offset } else { MID_PRICE + offset }
    }

    fn new_order(&mut self, random: &mut Random) -> Vec<u8> {
        let cl_ord_id = self.next_id(random);
        let (unknown, zero) = (i64::from(random.one_in(50)), i64::from(random.one_in(50)));
        let side = random.between(1, 2);
        let is_market = random.one_in(20);
        body(&CommandRow {
            kind: 10, // the template id of `NewOrder`; the codes below are the schema's too
            side: side as u8,
            ord_type: if is_market { 1 } else { 2 },
            time_in_force: random.pick(&[1, 1, 1, 0, 3, 4]).unwrap_or(1),
            instrument: self.instrument(random, i64::from(INSTRUMENTS) + unknown),
            account: self.account(random),
            cl_ord_id,
            price: if is_market && !random.one_in(4) { NO_PRICE } else { self.price(random, side) },
            quantity: random.between(QUANTITY.0 - zero, QUANTITY.1),
            ..CommandRow::default()
        })
    }

    /// Returns an order with random attributes. Most combinations are valid; the engine rejects the rest.
    fn extended_order(&mut self, random: &mut Random, now_ns: i64) -> Vec<u8> {
        let cl_ord_id = self.next_id(random);
        let (instrument_id, account) = (self.instrument(random, INSTRUMENTS.into()), self.account(random));
        let (side_code, quantity) = (random.between(1, 2), random.between(QUANTITY.0, QUANTITY.1));
        let kinds = [OrdType::Limit, OrdType::Limit, OrdType::Stop, OrdType::StopLimit];
        let ord_type = random.pick(&kinds).unwrap_or(OrdType::Limit);
        let (is_limit, has_stop_price) = (ord_type != OrdType::Stop, ord_type != OrdType::Limit);
        let price = is_limit.then(|| self.price(random, side_code));
        let stop_price = has_stop_price.then(|| random.between(PRICE.0, PRICE.1));
        let time_in_force_choices =
            [TimeInForce::GoodTillCancel, TimeInForce::Day, TimeInForce::GoodTillDate, TimeInForce::ImmediateOrCancel];
        let time_in_force = random.pick(&time_in_force_choices).unwrap_or(TimeInForce::Day);
        let expires = time_in_force == TimeInForce::GoodTillDate;
        let expire_time = expires.then(|| now_ns + random.between(EXPIRES_IN_NS.0, EXPIRES_IN_NS.1));
        let display = (ord_type == OrdType::Limit && random.one_in(3)).then(|| random.between(1, quantity));
        let minimum = (ord_type == OrdType::Limit && random.one_in(6)).then(|| random.between(1, quantity));
        let (group, prevention) = (random.below(3) as u32, random.below(5) as u8);
        let instructions = ExecInst(u8::from(random.one_in(8)));
        controls::body(|bytes| {
            message!(new_order_extended_codec::NewOrderExtendedEncoder, bytes, |order| {
                order.cl_ord_id(cl_ord_id).price_opt(price).stop_px_opt(stop_price).order_qty(quantity);
                order.display_qty_opt(display).min_qty_opt(minimum).expire_time_opt(expire_time);
                order
                    .instrument(instrument_id)
                    .account(account)
                    .self_trade_group(group)
                    .side(Side::from(side_code as u8));
                order.ord_type(ord_type).time_in_force(time_in_force).instructions(instructions);
                order.self_trade_prevention(SelfTradePrevention::from(prevention))
            })
        })
    }

    /// Cancels (11), reduces (12) or replaces (13) an order that may be gone.
    fn amend_order(&mut self, random: &mut Random, kind: u8) -> Vec<u8> {
        let orig_cl_ord_id = random.pick(&self.recent_ids).unwrap_or(0);
        let mut row = CommandRow { kind, orig_cl_ord_id, ..CommandRow::default() };
        row.price = random.between(PRICE.0, PRICE.1);
        row.quantity = random.between(QUANTITY.0, QUANTITY.1);
        if kind == 13 {
            self.last_id += 1;
            row.cl_ord_id = self.last_id;
            self.recent_ids.push(self.last_id);
        }
        body(&row)
    }
}

/// Returns a `MassCancel` (template 14). Half of them cancel all orders, and the rest use a filter.
fn mass_cancel(random: &mut Random) -> Vec<u8> {
    if random.one_in(2) {
        return body(&CommandRow { kind: 14, instrument: ALL_INSTRUMENTS, ..CommandRow::default() });
    }
    let instrument_id = random.one_in(2).then(|| random.between(1, i64::from(INSTRUMENTS)) as u32);
    let (side, account) = (random.below(3) as u8, random.one_in(2).then(|| random.below(ACCOUNTS) as u32));
    controls::body(|bytes| {
        message!(mass_cancel_codec::MassCancelEncoder, bytes, |cancel| {
            cancel.instrument_opt(instrument_id).side(OptionalSide::from(side)).account_opt(account)
        })
    })
}

fn body(row: &CommandRow) -> Vec<u8> {
    let mut buffer = [0; COMMAND_BODY_BYTES_MAX];
    let length = encode_command(row, &mut buffer);
    buffer[..length].to_vec()
}

/// Returns a `DefineInstrument` with a tick size and lot size of 1.
pub fn define_instrument(id: u32) -> Vec<u8> {
    const ONE: [u8; 9] = [1, 0, 0, 0, 0, 0, 0, 0, 0]; // the decimal 1: mantissa and exponent
    let header = message::header(define_instrument_codec::SBE_BLOCK_LENGTH, define_instrument_codec::SBE_TEMPLATE_ID);
    [header.as_slice(), &id.to_le_bytes(), &markets::symbol(id), &ONE, &ONE].concat()
}

/// Returns random bytes, half of the time after a plausible header.
fn garbage(random: &mut Random) -> Vec<u8> {
    let mut bytes: Vec<u8> = (0..random.below(90)).map(|_| random.next_u64() as u8).collect();
    if random.one_in(2) {
        let header = message::header(random.below(80) as u16, random.below(70) as u16);
        bytes.splice(0..bytes.len().min(8), header);
    }
    bytes
}

/// Returns a session name that is unique to the client with this instance id.
pub fn session_name(instance: u64) -> SessionName {
    let mut name = [0; 64];
    name[..16].copy_from_slice(format!("{instance:016x}").as_bytes());
    name
}

/// Returns true if a command is a logoff.
pub fn is_logoff(body: &[u8]) -> bool {
    MessageHeader::read(body).is_some_and(|header| header.template == logoff_codec::SBE_TEMPLATE_ID)
}
