//! Sets up and administers the markets of a funded run. Like an operator, it reads their state from the committed log.

use crate::actors::controls::{INSTRUMENTS, body, bust_trade, set_phase};
use crate::environment::random::Random;
use engine::command::{Asset, Decimal, FeeRates, FundedInstrument, FundsCommand, Instrument, SetFees, TradingPhase};
use engine::funds::FEES_OWNER;
use engine::{Engine, UserName, message};
use sequencer::replica::Replica;

/// Name, decimals, and the largest deposit in whole assets, which pays for a few orders. Market n trades asset n
/// against asset n - 1, so that ETH is held by both sells and buys.
pub const ASSETS: [([u8; 16], u8, u64); INSTRUMENTS as usize + 1] =
    [(padded("USD"), 2, 6_000), (padded("ETH"), 18, 6_000), (padded("OAK"), 0, 60)];
/// The fee cap of each market, in millionths. An owner's rate for all instruments often exceeds the lower one.
const FEE_CAPS: [i32; INSTRUMENTS as usize] = [100_000, 30_001];
const ONE: Decimal = Decimal { mantissa: 1, exponent: 0 };

/// Returns a name padded with zeros.
pub const fn padded(text: &str) -> [u8; 16] {
    let mut name = [0; 16];
    name.split_at_mut(text.len()).0.copy_from_slice(text.as_bytes());
    name
}

/// Returns one of several account names that all prefer the same number.
pub fn account_name(index: u32) -> Option<engine::extensions::AccountName> {
    Some(engine::extensions::AccountName(std::array::from_fn(|byte| (byte / 4 * (1 + index as usize)) as u8)))
}

/// Returns one of the accounts that get deposits.
pub fn funded_account(random: &mut Random) -> u32 {
    random.one_in(4).into()
}

/// Returns the owner of a random session, or occasionally that of the fees.
pub fn any_owner(random: &mut Random, committed: &Replica) -> UserName {
    let owners = Vec::from_iter(committed.sessions().iter().map(|(_, session)| session.wallet_owner()));
    random.pick(&owners).filter(|_| !random.one_in(20)).unwrap_or(FEES_OWNER)
}

/// Returns the current instrument id of a market, which is named by its first id.
pub fn current_id(market: u32, engine: &Engine) -> u32 {
    engine.instruments_with_symbol(symbol(market)).next().unwrap_or(market)
}

/// Returns a market's symbol.
pub fn symbol(market: u32) -> [u8; 16] {
    let mut symbol = padded("SIM");
    symbol[3] = b'0' + market as u8;
    symbol
}

/// Returns the commands that fund the markets which are not funded yet, the last first.
pub fn setup(random: &mut Random, engine: &Engine) -> Vec<Vec<u8>> {
    let mut commands = Vec::new();
    for market in (1..=INSTRUMENTS).filter(|market| engine.funding(current_id(*market, engine)).is_none()) {
        let id = current_id(market, engine);
        let terms = Instrument { id, symbol: symbol(market), tick_size: ONE, lot_size: ONE };
        if engine.instrument(id).is_some() {
            // It may have orders, but its successor has none.
            let successor = Instrument { id: id + INSTRUMENTS, ..terms };
            commands.extend([define_funded(market, &successor, random), amend(id, &successor)]);
        } else {
            commands.push(define_funded(market, &terms, random));
        }
    }
    if !commands.is_empty() {
        commands.extend(ASSETS.map(|(name, decimals, _)| FundsCommand::DefineAsset(Asset { name, decimals }).encode()));
    }
    commands
}

/// Returns a bust, a change of rates, the start or end of an auction, or an amendment.
pub fn admin_command(random: &mut Random, committed: &Replica) -> Vec<u8> {
    let (engine, market) = (committed.engine(), 1 + random.below(INSTRUMENTS.into()) as u32);
    let id = current_id(market, engine);
    match (random.below(30), engine.instrument(id)) {
        (0, Some(terms)) => {
            // A tick of 0.125 is not a whole number of cents.
            let (mantissa, exponent) = random.pick(&[(1, 0), (5, -1), (125, -2), (125, -3)]).unwrap_or((1, 0));
            let (tick_size, lot_size) =
                (Decimal { mantissa, exponent }, Decimal { mantissa: random.between(1, 2), ..ONE });
            amend(id, &Instrument { id: id + INSTRUMENTS, tick_size, lot_size, ..*terms })
        }
        (1, Some(terms)) => define_funded(market, terms, random),
        (..20, _) if engine.phase(id) != Some(TradingPhase::Continuous) => {
            set_phase(Some(id), TradingPhase::Continuous)
        }
        (..5, _) => set_phase(Some(id), TradingPhase::OpeningAuction),
        (..18, _) => bust_trade(engine.last_trade_id().saturating_sub(random.below(20))),
        _ => set_fees(market, id, random, committed),
    }
}

/// Returns a maker's and a taker's rate. The rebate often exceeds the taker's rate.
fn rates(market: u32, random: &mut Random) -> (i32, i32) {
    let cap = i64::from(FEE_CAPS[market as usize - 1]);
    (random.between(-cap, cap) as i32, random.between(0, cap * 5 / 4).min(cap) as i32)
}

fn set_fees(market: u32, id: u32, random: &mut Random, committed: &Replica) -> Vec<u8> {
    let owner = (!random.one_in(3)).then(|| any_owner(random, committed));
    let instrument = (owner.is_none() || random.one_in(2)).then_some(id);
    let (maker, taker) = (!random.one_in(5)).then(|| rates(market, random)).unzip();
    FundsCommand::SetFees(SetFees { instrument, owner, maker, taker }).encode()
}

fn define_funded(market: u32, terms: &Instrument, random: &mut Random) -> Vec<u8> {
    let ((maker, taker), index) = (rates(market, random), market as usize);
    let (base, quote, fee_cap) = (ASSETS[index].0, ASSETS[index - 1].0, FEE_CAPS[index - 1]);
    let rates = FeeRates { maker, taker };
    FundsCommand::DefineInstrument(FundedInstrument { terms: *terms, base, quote, rates, fee_cap }).encode()
}

fn amend(id: u32, successor: &Instrument) -> Vec<u8> {
    body(|bytes| {
        message!(amend_instrument_codec::AmendInstrumentEncoder, bytes, |amend| {
            amend.instrument(id).successor(successor.id).symbol(&successor.symbol);
            let mut tick = amend.tick_size_encoder();
            tick.mantissa(successor.tick_size.mantissa).exponent(successor.tick_size.exponent);
            let mut lot = tick.parent().expect("the field is in a message").lot_size_encoder();
            lot.mantissa(successor.lot_size.mantissa).exponent(successor.lot_size.exponent);
        })
    })
}
