//! Seeded random workloads that cover every command: crossing orders, phase changes, binding limits and incremental
//! tasks.

use engine::command::*;
use engine::event::Event;
use engine::{Engine, UserName};
use messages::assigned_kind::AssignedKind;

pub const HEADER_BYTES: usize = 24;
const SECTION_HEADER_BYTES: usize = 16;

/// A step of a random workload.
#[derive(Clone, Copy, Debug)]
pub enum Step {
    /// A command of a session.
    Command(u32, Command),
    /// A tick after this many nanoseconds.
    Tick(i64),
    /// The end of a session's logon.
    Closed(u32, SessionEnd),
    /// A logon by a user. A session with an even id is given to a tenant of that user.
    Opened(u32, UserName),
    /// Lists a user and assigns it a range of accounts or groups.
    Assign(AssignedKind, u32, u32, UserName),
    /// A new epoch, which clears all assignments.
    Epoch,
}

/// Executes a step and appends its events.
pub fn run_step(engine: &mut Engine, step: &Step, events: &mut Vec<Event>) {
    match step {
        Step::Command(session, command) => engine.apply(*session, command, events),
        Step::Closed(session, end) => engine.session_closed(*session, *end, events),
        Step::Tick(wait_ns) => {
            engine.set_time(engine.time_ns().saturating_add(*wait_ns));
            engine.tick(events);
        }
        Step::Opened(session, user) => {
            engine.session_opened(*session, *user);
            if session % 2 == 0 {
                engine.set_tenant(*session, [b'0' + *session as u8, b' '].repeat(8).try_into().expect("a name"), true);
            }
        }
        Step::Assign(kind, first, last, user) => {
            engine.set_listed(*user, true);
            engine.assign(*kind, *first, *last, *user);
        }
        Step::Epoch => assert!(engine.set_logic_version(engine.logic_version())),
    }
}

/// Returns the instrument definitions followed by at least `count` random steps.
pub fn steps(seed: u64, count: usize) -> Vec<Step> {
    let mut random = Random::new(seed);
    let mut steps: Vec<Step> = [3, 1, 2].into_iter().map(|id| Step::Command(9, define(id))).collect();
    while steps.len() < count + 3 {
        random.step(&mut steps);
    }
    steps
}

fn define(id: u32) -> Command {
    let size = Decimal { mantissa: 1, exponent: -2 };
    Command::DefineInstrument(Instrument { id, symbol: [65 + id as u8; 16], tick_size: size, lot_size: size })
}

/// Returns the payload range of each section of a snapshot.
pub fn sections(bytes: &[u8]) -> Vec<std::ops::Range<usize>> {
    let (mut offset, mut payloads) = (HEADER_BYTES, Vec::new());
    while offset < bytes.len() {
        let length = u64::from_le_bytes(bytes[offset + 8..offset + 16].try_into().expect("eight bytes")) as usize;
        payloads.push(offset + SECTION_HEADER_BYTES..offset + SECTION_HEADER_BYTES + length);
        offset += SECTION_HEADER_BYTES + length;
    }
    payloads
}

/// Returns the payload range of the named section.
pub fn section(bytes: &[u8], name: &[u8; 4]) -> std::ops::Range<usize> {
    let has_name = |payload: &std::ops::Range<usize>| bytes[payload.start - SECTION_HEADER_BYTES..].starts_with(name);
    sections(bytes).into_iter().find(has_name).expect("the section exists")
}

/// Recomputes the checksums of a snapshot.
pub fn seal(bytes: &mut [u8]) {
    for payload in sections(bytes) {
        let checksum = crc32c::crc32c(&bytes[payload.clone()]);
        bytes[payload.start - 12..payload.start - 8].copy_from_slice(&checksum.to_le_bytes());
    }
}

/// A seeded generator of random numbers and workload steps.
pub struct Random {
    /// Xorshift state.
    state: u64,
    last_cl_ord_id: u64,
    /// The current id of the third instrument, which changes whenever it is amended or delisted.
    third_instrument: u32,
}

impl Random {
    pub fn new(seed: u64) -> Self {
        // Xorshift would be stuck at a state of 0.
        Self { state: (seed ^ 0x9e37_79b9_7f4a_7c15).max(1), last_cl_ord_id: 1, third_instrument: 3 }
    }

    /// Returns a number in `0..end`.
    pub fn below(&mut self, end: u64) -> u64 {
        self.state ^= self.state << 13;
        self.state ^= self.state >> 7;
        self.state ^= self.state << 17;
        (self.state >> 11) % end
    }

    /// Picks a random element.
    pub fn choose<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len() as u64) as usize]
    }

    fn maybe(&mut self, value: i64) -> Optional {
        self.choose(&[Some(value), None]).into()
    }

    fn step(&mut self, steps: &mut Vec<Step>) {
        let session = 1 + self.below(4) as u32;
        let command = match self.below(100) {
            0 => return self.burst(session, steps),
            1 => return steps.push(self.ownership_step(session)),
            2..=5 => return steps.push(self.tick_step()),
            6 => {
                let ends = [SessionEnd::Logoff, SessionEnd::Disconnected, SessionEnd::Replaced, SessionEnd::Expired];
                return steps.push(Step::Closed(session, self.choose(&ends)));
            }
            7 => return self.retire(session, steps),
            8..=34 => Command::New(self.order()),
            35..=64 => self.extended_order(),
            65..=89 => self.change(),
            _ => self.control(),
        };
        steps.push(Step::Command(session, command));
    }

    /// Amends or delists the third instrument, and continues with a new id in either case.
    fn retire(&mut self, session: u32, steps: &mut Vec<Step>) {
        let instrument = self.third_instrument;
        self.third_instrument += 2;
        let [tick_size, lot_size] = [(); 2].map(|()| Decimal { mantissa: self.choose(&[1, 2, 5]), exponent: -2 });
        let successor = Instrument { id: self.third_instrument, symbol: [b'R'; 16], tick_size, lot_size };
        if self.below(4) > 0 {
            steps.push(Step::Command(session, Command::AmendInstrument(AmendInstrument { instrument, successor })));
        }
        steps.push(Step::Command(session, Command::DelistInstrument(DelistInstrument { instrument })));
        steps.push(Step::Command(session, Command::DefineInstrument(successor)));
    }

    /// Returns a tick, usually after a short pause. Some pauses span several schedule intervals.
    fn tick_step(&mut self) -> Step {
        let wait_max_ns = self.choose(&[3_000_000_000, 3_000_000_000, 3_000_000_000, 40_000_000_000]);
        Step::Tick(self.below(wait_max_ns) as i64)
    }

    /// Returns a new epoch, an assignment or a logon. Session 1 is the operator's, session 2 has its own user, and
    /// sessions 3 and 4 share one.
    fn ownership_step(&mut self, session: u32) -> Step {
        let users = [[0; 16], [b'a'; 16], [b'b'; 16], [b'b'; 16]];
        let kind = self.choose(&[AssignedKind::Account, AssignedKind::SelfTradeGroup]);
        let first = 1 + self.below(4) as u32;
        match self.below(8) {
            0 => Step::Epoch,
            1 | 2 => Step::Assign(kind, first, first + self.below(2) as u32, self.choose(&users)),
            _ => Step::Opened(session, users[session as usize - 1]),
        }
    }

    /// Adds many orders, usually more than one frame's step budget, then starts a task that scans them all. Scheduled
    /// phases may fall due while the task runs.
    fn burst(&mut self, session: u32, steps: &mut Vec<Step>) {
        let count = 250 + self.below(40);
        let template = NewOrder { ord_type: OrdType::Limit, time_in_force: TimeInForce::Day, ..self.order() };
        for _ in 0..count {
            self.last_cl_ord_id += 1;
            let price = Some(80 + self.below(40) as i64);
            let order = NewOrder { cl_ord_id: self.last_cl_ord_id, price, ..template };
            steps.push(Step::Command(session, Command::New(order)));
        }
        let scope = self.choose(&[RiskScope::Session, RiskScope::Account]);
        let task_command = self.choose(&[
            Command::SetKillSwitch(SetKillSwitch { scope, id: 1 + session % 2, engaged: Some(true) }),
            Command::SetPhase(SetPhase { instrument: None, phase: TradingPhase::Closed }),
            Command::MassCancel(MassCancel { instrument: None, side: OptionalSide::Buy, account: Some(1) }),
        ]);
        steps.extend([Step::Command(session, task_command), self.tick_step()]);
        let release = SetKillSwitch { scope, id: 1 + session % 2, engaged: Some(false) };
        steps.push(Step::Command(session, Command::SetKillSwitch(release)));
        let phase = Command::SetPhase(SetPhase { instrument: None, phase: TradingPhase::Continuous });
        steps.push(Step::Command(session, phase));
    }

    fn order(&mut self) -> NewOrder {
        use TimeInForce::{Day, FillOrKill, GoodTillCancel, ImmediateOrCancel};
        self.last_cl_ord_id += 1;
        let ord_type = self.choose(&[OrdType::Limit, OrdType::Limit, OrdType::Limit, OrdType::Market]);
        NewOrder {
            cl_ord_id: self.last_cl_ord_id,
            price: (ord_type == OrdType::Limit).then_some(95 + self.below(10) as i64),
            quantity: 1 + self.below(20) as i64,
            instrument: self.choose(&[1, 2, self.third_instrument]),
            account: self.below(3) as u32,
            side: self.choose(&[Side::Buy, Side::Sell]),
            ord_type,
            time_in_force: self.choose(&[GoodTillCancel, GoodTillCancel, Day, ImmediateOrCancel, FillOrKill]),
        }
    }

    fn extended_order(&mut self) -> Command {
        let mut order = self.order();
        let mut attributes = Attributes::NONE;
        if self.below(3) == 0 {
            order.ord_type = if order.price.is_some() { OrdType::StopLimit } else { OrdType::Stop };
            attributes.stop_price = Some(92 + self.below(16) as i64).into();
        }
        if self.below(4) == 0 {
            order.time_in_force = TimeInForce::GoodTillDate;
            attributes.expire_time_ns = Some(self.below(40_000_000_000) as i64).into();
        }
        let display_quantity = 1 + self.below(8) as i64;
        attributes.display_quantity = self.maybe(display_quantity);
        attributes.self_trade_group = self.below(3) as u32;
        attributes.instructions.set_post_only(self.below(5) == 0);
        attributes.self_trade_prevention = self.choose(&[
            SelfTradePrevention::None,
            SelfTradePrevention::CancelNewest,
            SelfTradePrevention::CancelOldest,
            SelfTradePrevention::CancelBoth,
            SelfTradePrevention::Decrement,
        ]);
        Command::NewExtended(ExtendedOrder { order, attributes })
    }

    /// Returns a change to a recent order, which may belong to another session.
    fn change(&mut self) -> Command {
        let orig_cl_ord_id = self.last_cl_ord_id.saturating_sub(self.below(40));
        let quantity = 1 + self.below(25) as i64;
        let by_order_id = OrderRef::by_order_id(orig_cl_ord_id / 2);
        match self.below(5) {
            0 if quantity > 20 => Command::CancelExtended(by_order_id),
            1 if quantity > 20 => Command::ReplaceExtended(ExtendedReplace {
                quantity: Some(quantity).into(),
                ..ExtendedReplace::of(by_order_id)
            }),
            0 => Command::Cancel(CancelOrder { orig_cl_ord_id }),
            1 => Command::Reduce(ReduceOrder { orig_cl_ord_id, quantity: quantity / 3 + 1 }),
            2 => {
                let instrument = self.choose(&[None, Some(1)]);
                let (side, account) =
                    (self.choose(&[OptionalSide::Both, OptionalSide::Sell]), self.choose(&[None, Some(2)]));
                Command::MassCancel(MassCancel { instrument, side, account })
            }
            _ => {
                self.last_cl_ord_id += 1;
                let price = 95 + self.below(10) as i64;
                Command::Replace(ReplaceOrder { cl_ord_id: self.last_cl_ord_id, orig_cl_ord_id, price, quantity })
            }
        }
    }

    /// Returns session options. Half of those with cancel on disconnect have a grace period.
    fn session_options(&mut self) -> ConfigureSession {
        let cancel_on = CancelOn(self.below(4) as u8);
        let grace_ns = 1 + self.below(4_000_000_000) as i64;
        let requested_ns = if cancel_on.get_disconnect() { self.maybe(grace_ns) } else { Optional::NONE };
        ConfigureSession { cancel_on, grace_ns: requested_ns }
    }

    /// Returns a command that repeats another market.
    fn report(&mut self, instrument: u32) -> Command {
        match self.below(4) {
            0 | 1 => Command::ReportTrade(ReportTrade {
                instrument,
                price: 100,
                quantity: self.below(9) as i64,
                aggressor: (self.below(3) as u8).into(),
                kind: (self.below(5) as u8).into(),
                price_offset: self.choose(&[0, -50, 51]),
            }),
            2 => Command::SetLastPrice(SetLastPrice {
                instrument,
                price: 97 + self.below(7) as i64,
                uncross_quantity: self.choose(&[0, 1, 7, 900, -1]),
            }),
            _ => Command::ReportAggressor(ReportAggressor {
                cl_ord_id: 1_000 + self.below(9),
                price: 97 + self.below(7) as i64,
                quantity: self.choose(&[1, 7, 900, 0]),
                instrument,
                side: self.choose(&[Side::Buy, Side::Sell]),
                self_trade_prevention: self.choose(&[SelfTradePrevention::None, SelfTradePrevention::CancelNewest]),
            }),
        }
    }

    fn control(&mut self) -> Command {
        let instrument = self.choose(&[1, 2, self.third_instrument]);
        let phase = self.choose(&[
            TradingPhase::Continuous,
            TradingPhase::Continuous,
            TradingPhase::OpeningAuction,
            TradingPhase::Halt,
            TradingPhase::Closed,
            TradingPhase::PreOpen,
        ]);
        let (scope, id) = (self.choose(&[RiskScope::Session, RiskScope::Account]), 1 + self.below(3) as u32);
        let cancel_on = CancelOn(if scope == RiskScope::Session { self.below(4) as u8 } else { 0 });
        match self.below(15) {
            0 | 1 => Command::SetPhase(SetPhase { instrument: self.choose(&[Some(instrument), None]), phase }),
            2 => Command::SetPhase(SetPhase { instrument: None, phase: TradingPhase::Continuous }),
            3 => {
                let time_ns = self.below(60_000_000_000) as i64;
                let interval_ns = self.choose(&[0, 2_000_000_000, 7_000_000_000]);
                Command::SchedulePhase(SchedulePhase { instrument, time_ns, interval_ns, phase })
            }
            4 if self.below(4) > 0 => self.report(instrument),
            4 => Command::BustTrade(BustTrade { trade_id: 1 + self.below(60) }),
            5 => Command::SetInstrumentRules(SetInstrumentRules {
                instrument,
                band_low: self.maybe(90),
                band_high: self.maybe(110),
                collar: self.maybe(6),
                reference_price: self.maybe(100),
                order_quantity_max: self.maybe(40),
                order_value_max: self.maybe(4_000),
            }),
            6 => Command::SetPosition(SetPosition { scope, id, instrument, position: self.below(40) as i64 - 20 }),
            7 => Command::SetKillSwitch(SetKillSwitch { scope, id, engaged: Some(self.below(4) == 0) }),
            8 => Command::ConfigureSession(self.session_options()),
            9 => Command::ClearSchedule(ClearSchedule { instrument }),
            10 => Command::DropCopy(DropCopy { session: id, on: true }),
            11 => Command::SetHalt(SetHalt { instrument: Some(instrument), on: Some(self.below(3) == 0) }),
            12 => Command::SetHalt(SetHalt { instrument: None, on: Some(self.below(6) == 0) }),
            13 => define(1 + self.below(4) as u32),
            _ => {
                let rate = self.choose(&[None, Some(20)]);
                Command::SetLimits(SetLimits {
                    scope,
                    id,
                    order_quantity_max: self.maybe(50),
                    order_value_max: self.maybe(5_000),
                    position_max: self.maybe(500),
                    rate_interval_ns: if rate.is_some() { 2_000_000_000 } else { 0 },
                    messages_max: rate,
                    open_orders_max: self.choose(&[None, Some(400)]),
                    cancel_on,
                })
            }
        }
    }
}
