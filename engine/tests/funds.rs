//! The funds' limits, which random workloads do not reach, and the allocations of the funded order path.

#[path = "common/allocator.rs"]
mod allocator;

use engine::command::*;
use engine::event::{Event, RejectReason};
use engine::fees::fee;
use engine::funds::FEES_OWNER;
use engine::limits::*;
use engine::{Engine, OPERATOR};
use proptest::prelude::*;

const ONE: WideDecimal = WideDecimal::new(1, 0);

fn name(text: impl ToString) -> [u8; 16] {
    let text = text.to_string();
    std::array::from_fn(|index| text.as_bytes().get(index).copied().unwrap_or(0))
}

fn wallet(account: u32, asset: &str) -> WalletId {
    WalletId { owner: OPERATOR, account, asset: name(asset) }
}

/// An engine with instrument 1, which trades B for Q in whole assets.
struct FundedEngine {
    engine: Engine,
    events: Vec<Event>,
}

type Response = Result<(), RejectReason>;

impl FundedEngine {
    fn new() -> Self {
        Self::of(Engine::new())
    }

    fn of(engine: Engine) -> Self {
        let mut venue = Self { engine, events: Vec::new() };
        ["B", "Q"].into_iter().for_each(|asset| venue.define(asset).unwrap());
        let size = Decimal { mantissa: 1, exponent: 0 };
        let terms = Instrument { id: 1, symbol: name("BQ"), tick_size: size, lot_size: size };
        let rates = FeeRates { maker: -100, taker: 750 };
        let instrument = FundedInstrument { terms, base: name("B"), quote: name("Q"), rates, fee_cap: 750 };
        venue.send(FundsCommand::DefineInstrument(instrument)).unwrap();
        venue
    }

    fn apply(&mut self, command: Command) -> Response {
        self.events.clear();
        self.engine.apply(1, &command, &mut self.events);
        if let Event::Rejected(rejected) = self.events[0] { Err(rejected.reason) } else { Ok(()) }
    }

    fn send(&mut self, command: FundsCommand) -> Response {
        self.apply(Command::Funds(command))
    }

    fn define(&mut self, asset: impl ToString) -> Response {
        self.send(FundsCommand::DefineAsset(Asset { name: name(asset), decimals: 18 }))
    }

    fn transfer(&mut self, action: TransferAction) -> Response {
        let source = name("bank");
        let number = self.engine.last_transfer_number(&source) + 1;
        self.send(FundsCommand::Transfer(Transfer { source, number, action }))
    }

    fn deposit(&mut self, wallet: WalletId, exponent: i8) -> Response {
        self.transfer(TransferAction::Deposit { wallet, amount: WideDecimal::new(1, exponent) })
    }

    fn order(&mut self, account: u32, side: Side, price: Option<i64>, quantity: i64) -> Response {
        let (cl_ord_id, time_in_force) = (self.engine.last_order_id() + 1, TimeInForce::GoodTillCancel);
        let ord_type = if price.is_some() { OrdType::Limit } else { OrdType::Market };
        let order = NewOrder { cl_ord_id, price, quantity, instrument: 1, account, side, ord_type, time_in_force };
        self.apply(Command::New(order))
    }

    fn trade(&mut self, seller: u32, buyer: u32, quantity: i64) {
        self.order(seller, Side::Sell, Some(1), quantity).unwrap();
        self.order(buyer, Side::Buy, None, quantity).unwrap();
    }

    fn bust(&mut self, trade_id: u64) -> Response {
        self.apply(Command::BustTrade(BustTrade { trade_id }))
    }

    fn reload(&mut self) {
        self.engine = Engine::load(&self.engine.snapshot()).unwrap();
    }
}

proptest! {
    #[test]
    fn a_fee_is_rounded_toward_zero(
        value in 0..=SUPPLY_MAX_UNITS, shift in 0..107_u32, rate in -FEE_RATE_MAX..=FEE_RATE_MAX
    ) {
        prop_assert_eq!(fee(value >> shift, rate), (value >> shift) * i128::from(rate) / 1_000_000);
    }
}

#[test]
fn funded_orders_allocate_nothing_once_warm() {
    let mut venue = FundedEngine::new();
    (0..6).for_each(|index| venue.deposit(wallet(index / 2, ["B", "Q"][index as usize % 2]), 9).unwrap());
    let rates = SetFees { instrument: Some(1), owner: Some(OPERATOR), maker: Some(1), taker: Some(2) };
    venue.send(FundsCommand::SetFees(rates)).unwrap();
    let mut round = |index: u32| {
        venue.trade(index % 3, (index + 1) % 3, 5);
        venue.order(index % 3, Side::Buy, Some(7), 9).unwrap();
        let orig_cl_ord_id = venue.engine.last_order_id();
        let replace = ReplaceOrder { cl_ord_id: orig_cl_ord_id, orig_cl_ord_id, price: 8, quantity: 10 };
        venue.apply(Command::Replace(replace)).unwrap();
        venue.apply(Command::Reduce(ReduceOrder { orig_cl_ord_id, quantity: 1 })).unwrap();
        venue.apply(Command::Cancel(CancelOrder { orig_cl_ord_id })).unwrap();
        assert_eq!(venue.order(index, Side::Sell, Some(1), QUANTITY_MAX_LOTS), Err(RejectReason::InsufficientFunds));
    };
    (0..3).for_each(&mut round);
    assert_eq!(allocator::count_allocations(|| (0..2_000).for_each(round)).1, 0);
}

#[test]
fn emptying_and_refilling_wallets_allocates_nothing() {
    let mut venue = FundedEngine::new();
    venue.deposit(wallet(0, "B"), 0).unwrap();
    (0..50).for_each(|account| venue.deposit(wallet(account, "Q"), 9).unwrap());
    let mut round = || (0..50).for_each(|account| venue.trade(account, (account + 1) % 50, 1));
    round();
    assert_eq!(allocator::count_allocations(round).1, 0);
}

#[test]
fn holds_are_preallocated_also_if_the_first_asset_comes_later() {
    let mut engine = Engine::new();
    engine.preallocate(1_000).unwrap();
    let (before_assets, mut after_assets) = (FundedEngine::of(engine), FundedEngine::new());
    after_assets.engine.preallocate(1_000).unwrap();
    let [before, after] = [before_assets, after_assets].map(|mut venue| {
        venue.deposit(wallet(0, "Q"), 9).unwrap();
        allocator::count_allocations(|| (0..1_000).for_each(|_| venue.order(0, Side::Buy, Some(1), 1).unwrap())).1
    });
    assert_eq!(before, after);
}

#[test]
fn many_wallets_are_prefetched_only_while_funded_orders_arrive() {
    let mut venue = FundedEngine::new();
    (0..5_000).for_each(|account| venue.deposit(wallet(account, "Q"), 1).unwrap());
    venue.order(0, Side::Buy, Some(1), 1).unwrap();
    assert!(venue.engine.should_prefetch() && advances_wallet_prefetcher(&mut venue.engine));
    let size = Decimal { mantissa: 1, exponent: 0 };
    let terms = Instrument { id: 2, symbol: name("OAK"), tick_size: size, lot_size: size };
    venue.apply(Command::DefineInstrument(terms)).unwrap();
    let (side, ord_type, time_in_force) = (Side::Buy, OrdType::Limit, TimeInForce::ImmediateOrCancel);
    let order = NewOrder {
        cl_ord_id: 9,
        price: Some(1),
        quantity: 1,
        instrument: 2,
        account: 0,
        side,
        ord_type,
        time_in_force,
    };
    (0..100).for_each(|_| venue.apply(Command::New(order)).unwrap());
    assert!(!venue.engine.should_prefetch());
    for cl_ord_id in 10..9_000 {
        venue.apply(Command::New(NewOrder { cl_ord_id, time_in_force: TimeInForce::GoodTillCancel, ..order })).unwrap();
    }
    assert!(venue.engine.should_prefetch() && !advances_wallet_prefetcher(&mut venue.engine));
}

/// Returns true if a hint reaches the wallet prefetcher, whose state shows only in the debug output.
fn advances_wallet_prefetcher(engine: &mut Engine) -> bool {
    let state = |engine: &Engine| {
        format!("{engine:?}").split_once("WalletPrefetcher").unwrap().1.split_once('}').unwrap().0.to_owned()
    };
    let before = state(engine);
    engine.prefetch(None);
    state(engine) != before
}

#[test]
fn every_kept_trade_can_be_reversed_after_a_restore_and_a_reload() {
    let mut venue = FundedEngine::new();
    [wallet(0, "B"), wallet(1, "Q")].into_iter().for_each(|wallet| venue.deposit(wallet, 9).unwrap());
    venue.trade(0, 1, 3);
    let before = Vec::from_iter(venue.engine.wallets());
    venue.trade(0, 1, 4);
    assert!(venue.engine.skip_ids(1 << 20));
    (1..TRADES_KEPT).for_each(|_| venue.trade(0, 1, 5));
    venue.reload();
    assert_eq!(venue.bust(1), Err(RejectReason::UnknownTrade));
    venue.engine.recent_trades().iter().for_each(|trade| venue.bust(trade.id).unwrap());
    assert!(venue.engine.wallets().eq(before));
}

#[test]
fn a_bust_cannot_leave_a_deficit_beyond_the_maximum_supply() {
    let mut venue = FundedEngine::new();
    [wallet(0, "B"), wallet(1, "Q")].into_iter().for_each(|wallet| venue.deposit(wallet, 13).unwrap());
    let amount = WideDecimal::new(1, 12);
    venue.transfer(TransferAction::Deposit { wallet: wallet(0, "Q"), amount }).unwrap();
    for _ in 0..101 {
        venue.trade(0, 1, QUANTITY_MAX_LOTS);
        venue.trade(1, 0, QUANTITY_MAX_LOTS);
    }
    (0..100).for_each(|round| venue.bust(1 + 2 * round).unwrap());
    venue.reload();
    let digest = venue.engine.funds_digest();
    assert_eq!([venue.bust(201), venue.bust(201)], [Err(RejectReason::SupplyExceeded); 2]);
    assert_eq!(venue.engine.funds_digest(), digest);
    let withdrawal = TransferAction::Withdraw { wallet: wallet(0, "B"), amount };
    assert_eq!(venue.transfer(withdrawal), Err(RejectReason::OwnerInDeficit));
}

#[test]
fn a_session_cannot_trade_with_the_venues_fees() {
    let mut venue = FundedEngine::new();
    venue.deposit(WalletId { owner: FEES_OWNER, ..wallet(0, "Q") }, 9).unwrap();
    assert!(venue.engine.set_tenant(1, FEES_OWNER, false));
    assert_eq!(venue.order(0, Side::Buy, Some(1), 1), Err(RejectReason::InsufficientFunds));
}

#[test]
fn assets_sources_rates_and_withdrawals_are_limited() {
    let mut venue = FundedEngine::new();
    venue.deposit(wallet(0, "Q"), 9).unwrap();
    let action = TransferAction::Withdraw { wallet: wallet(0, "Q"), amount: ONE };
    let withdraw = |source, number: usize| FundsCommand::Transfer(Transfer { source, number: number as u64, action });
    let rates = |owner: usize| {
        FundsCommand::SetFees(SetFees { instrument: None, owner: Some(name(owner)), maker: Some(1), taker: Some(1) })
    };
    (2..ASSETS_MAX).for_each(|asset| venue.define(asset).unwrap());
    (0..OWNER_RATES_MAX).for_each(|owner| venue.send(rates(owner)).unwrap());
    (1..=WITHDRAWALS_MAX).for_each(|number| venue.send(withdraw(name(1), number)).unwrap());
    for source in 2..SOURCES_MAX {
        assert_eq!(venue.send(withdraw(name(source), 1)), Err(RejectReason::TooManyWithdrawals));
    }
    venue.reload();
    assert_eq!([venue.define("B"), venue.define("C")], [Ok(()), Err(RejectReason::InvalidAsset)]);
    assert_eq!([0, OWNER_RATES_MAX].map(|owner| venue.send(rates(owner))), [Ok(()), Err(RejectReason::InvalidFees)]);
    assert_eq!(venue.send(withdraw(name(0), 1)), Err(RejectReason::InvalidSource));
    let retries = [1, 0].map(|offset| venue.send(withdraw(name(1), WITHDRAWALS_MAX - TRANSFERS_KEPT + offset)));
    assert_eq!(retries, [Ok(()), Err(RejectReason::TransferTooOld)]);
}

#[test]
fn wallets_are_limited() {
    let mut venue = FundedEngine::new();
    (5..WALLETS_MAX as u32).for_each(|account| venue.deposit(wallet(account, "B"), 0).unwrap());
    assert_eq!(venue.define("C"), Err(RejectReason::TooManyWallets));
    let orders = [5, 6].map(|account| venue.order(account, Side::Sell, Some(1), 1));
    let deposits = [5, 6].map(|account| venue.deposit(wallet(account, "Q"), 0));
    assert_eq!([orders, deposits], [[Ok(()), Err(RejectReason::TooManyWallets)]; 2]);
    venue
        .transfer(TransferAction::Move { wallet: wallet(7, "B"), amount: ONE, to_owner: OPERATOR, to_account: 8 })
        .unwrap();
    let deposits = [6, 7].map(|account| venue.deposit(wallet(account, "Q"), 0));
    assert_eq!(deposits, [Ok(()), Err(RejectReason::TooManyWallets)], "the empty wallet gives way to one");
}
