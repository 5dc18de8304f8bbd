//! Turns a random workload into a funded one, with scarce funds and with amounts up to the limits.

use crate::common::{Random, Step};
use engine::command::*;
use engine::funds::{EXTERNAL_OWNER, FEES_OWNER};
use engine::limits::{FEE_RATE_MAX, PRICE_MAX_TICKS, QUANTITY_MAX_LOTS};
use engine::{OPERATOR, UserName};

const ASSETS: [AssetName; 2] = [[b'X'; 16], [b'Y'; 16]];
const TRADER: UserName = [b'b'; 16];

struct Treasury {
    random: Random,
    /// A tick is 1, and a lot is ten to this power.
    lot_exponent: i8,
    sent: Vec<Transfer>,
}

/// Funds instruments 1 and 3 from the start, and instrument 2 perhaps later.
pub fn with_funds(seed: u64, steps: Vec<Step>) -> Vec<Step> {
    let mut random = Random::new(seed.rotate_left(17));
    let (decimals, lot_exponent) =
        random.choose(&[([0, 0], 0), ([8, 2], -2), ([18, 18], -18), ([18, 8], 1), ([18, 18], 9), ([0, 8], 13)]);
    let mut treasury = Treasury { random, lot_exponent, sent: Vec::new() };
    let assets = ASSETS.into_iter().zip(decimals).map(|(name, decimals)| Asset { name, decimals });
    let mut setup = Vec::from_iter(assets.map(FundsCommand::DefineAsset));
    setup.extend([1, 3].map(|id| treasury.instrument(id)));
    for index in 0..12 {
        let wallet =
            WalletId { owner: [OPERATOR, TRADER][index / 6], account: index as u32 % 3, asset: ASSETS[index % 2] };
        let amount = treasury.amount();
        setup.push(treasury.numbered(TransferAction::Deposit { wallet, amount }));
    }
    let mut funded = Vec::from_iter(setup.into_iter().map(|command| Step::Command(9, Command::Funds(command))));
    for mut step in steps {
        // Bursts of day orders would take most of the steps, and hold all funds without trading.
        let is_day_order =
            matches!(step, Step::Command(_, Command::New(order)) if order.time_in_force == TimeInForce::Day);
        if is_day_order && treasury.random.below(30) > 0 {
            continue;
        }
        if let Step::Command(_, command) = &mut step {
            treasury.adapt(command);
        }
        funded.push(step);
        match treasury.random.below(60) {
            0 => funded.push(Step::Opened(3, TRADER)),
            1..=3 => {
                let trade_id = 1 + treasury.random.below(20);
                funded.push(Step::Command(9, Command::BustTrade(BustTrade { trade_id })));
            }
            4 | 5 => funded.extend(
                [
                    Command::SetHalt(SetHalt { instrument: None, on: Some(false) }),
                    Command::SetPhase(SetPhase { instrument: None, phase: TradingPhase::Continuous }),
                ]
                .map(|command| Step::Command(9, command)),
            ),
            6..=16 => funded.push(Step::Command(9, Command::Funds(treasury.command()))),
            _ => {}
        }
    }
    funded
}

impl Treasury {
    /// Scales an instrument's sizes, and makes some orders as large as possible.
    fn adapt(&mut self, command: &mut Command) {
        match command {
            Command::DefineInstrument(terms) | Command::AmendInstrument(AmendInstrument { successor: terms, .. }) => {
                (terms.tick_size.exponent, terms.lot_size.exponent) = (0, self.lot_exponent);
            }
            Command::New(order) if self.random.below(12) == 0 => {
                order.price = order.price.map(|price| self.random.choose(&[1, price, PRICE_MAX_TICKS]));
                order.quantity = self.random.choose(&[order.quantity, QUANTITY_MAX_LOTS]);
            }
            _ => {}
        }
    }

    /// Returns a definition. Instrument 3 trades the quote asset of the others.
    fn instrument(&mut self, id: u32) -> FundsCommand {
        let [tick_size, lot_size] = [0, self.lot_exponent].map(|exponent| Decimal { mantissa: 1, exponent });
        let terms = Instrument { id, symbol: [65 + id as u8; 16], tick_size, lot_size };
        let (base, quote, rates) = (ASSETS[usize::from(id == 3)], ASSETS[usize::from(id != 3)], self.rates());
        let fee_cap = self.random.choose(&[rates.maker.max(rates.taker), FEE_RATE_MAX]);
        FundsCommand::DefineInstrument(FundedInstrument { terms, base, quote, rates, fee_cap })
    }

    fn rates(&mut self) -> FeeRates {
        let maker = self.random.choose(&[-FEE_RATE_MAX, -3_333, 0, 12_345]);
        FeeRates { maker, taker: self.random.choose(&[0, 7_777, 54_321, FEE_RATE_MAX]) }
    }

    /// Returns an amount that covers a few orders, or sometimes the largest ones.
    fn amount(&mut self) -> WideDecimal {
        let exponent = self.lot_exponent + self.random.choose(&[0, 0, 0, 0, 0, 1, 22]);
        WideDecimal::new(self.random.below(9_000).into(), exponent)
    }

    fn owner(&mut self) -> UserName {
        self.random.choose(&[OPERATOR, OPERATOR, OPERATOR, TRADER, TRADER, FEES_OWNER, EXTERNAL_OWNER])
    }

    fn numbered(&mut self, action: TransferAction) -> FundsCommand {
        let transfer = Transfer { source: [b's'; 16], number: self.sent.len() as u64 + 1, action };
        self.sent.push(transfer);
        FundsCommand::Transfer(transfer)
    }

    fn command(&mut self) -> FundsCommand {
        let (account, id) = (self.random.below(3) as u32, 1 + self.random.below(3) as u32);
        let wallet = WalletId { owner: self.owner(), account, asset: self.random.choose(&ASSETS) };
        let amount = self.amount();
        let action = match self.random.below(12) {
            0 => return self.instrument(id),
            1 => return FundsCommand::Transfer(self.random.choose(&self.sent)),
            2 | 3 => {
                let FeeRates { maker, taker } = self.rates();
                let (maker, taker) = (self.random.below(4) > 0).then_some((maker, taker)).unzip();
                let owner = self.random.choose(&[None, Some(wallet.owner)]);
                let instrument = self.random.choose(&[None, Some(id)]);
                return FundsCommand::SetFees(SetFees { instrument, owner, maker, taker });
            }
            4 | 5 => TransferAction::Deposit { wallet, amount },
            6 | 7 => TransferAction::Withdraw { wallet, amount },
            8 | 9 => TransferAction::Move { wallet, amount, to_owner: self.owner(), to_account: id - 1 },
            _ => {
                let latest = self.sent.iter().rfind(|sent| matches!(sent.action, TransferAction::Withdraw { .. }));
                TransferAction::Settle { withdrawal: latest.map_or(0, |sent| sent.number), paid: id > 1 }
            }
        };
        self.numbered(action)
    }
}
