//! Prefetch hints, right or wrong, and the hash secret have no observable effect.

use crate::common::{Random, Step, run_step, steps};
use crate::funded_steps::with_funds;
use engine::command::{Asset, Command, FundsCommand, Side, Transfer, TransferAction, WalletId, WideDecimal};
use engine::{Engine, LOOKAHEAD, OPERATOR, PrefetchHint};

/// Returns a bogus hint, with values in and far out of range.
fn bogus_hint(random: &mut Random) -> PrefetchHint {
    let is_out_of_range = random.below(2) == 0;
    let instrument = random.below(if is_out_of_range { 1 << 32 } else { 5 }) as u32;
    let side = [Side::Buy, Side::Sell, Side::NullVal][random.below(3) as usize];
    let price = if is_out_of_range { random.below(u64::MAX) as i64 } else { random.below(120) as i64 - 10 };
    let terms = (random.below(3) > 0).then_some((instrument, side, price));
    let account = random.below(if is_out_of_range { 1 << 32 } else { 3 }) as u32;
    PrefetchHint { session: random.below(12) as u32, cl_ord_id: random.below(400), terms, account }
}

fn hint_for(step: Option<&Step>) -> Option<PrefetchHint> {
    match step {
        Some(Step::Command(session, command)) => command.prefetch_hint(*session),
        _ => None,
    }
}

/// Opens enough wallets for the engine to prefetch them.
fn many_wallets() -> Vec<Step> {
    let name = [b'X'; 16];
    let deposits = (1..=5_000).map(|account| {
        let wallet = WalletId { owner: OPERATOR, account, asset: name };
        let action = TransferAction::Deposit { wallet, amount: WideDecimal::new(1, 0) };
        FundsCommand::Transfer(Transfer { source: name, number: account.into(), action })
    });
    let commands = [FundsCommand::DefineAsset(Asset { name, decimals: 0 })].into_iter().chain(deposits);
    commands.map(|command| Step::Command(9, Command::Funds(command))).collect()
}

#[test]
fn prefetch_hints_and_the_hash_secret_change_nothing() {
    let mut wallet_prefetches = 0;
    for seed in 0..50 {
        let (mut plain, mut hinted) = (Engine::new(), Engine::new());
        let (mut plain_events, mut hinted_events, mut random) = (Vec::new(), Vec::new(), Random::new(seed));
        let is_funded = seed >= 40;
        let steps =
            if is_funded { [many_wallets(), with_funds(seed, steps(seed, 2_000))].concat() } else { steps(seed, 400) };
        for (index, step) in steps.iter().enumerate() {
            match random.below(4) {
                0 => hinted.prefetch(None),
                1 => hinted.prefetch(Some(bogus_hint(&mut random))),
                _ => hinted.prefetch(hint_for(steps.get(index + LOOKAHEAD))),
            }
            if random.below(100) == 0 {
                hinted.set_hash_secret(random.below(u64::MAX));
            }
            run_step(&mut plain, step, &mut plain_events);
            run_step(&mut hinted, step, &mut hinted_events);
            wallet_prefetches += u32::from(is_funded && hinted.should_prefetch());
        }
        assert_eq!(plain_events, hinted_events, "seed {seed}");
        assert_eq!(plain.snapshot(), hinted.snapshot(), "seed {seed}");
    }
    assert!(wallet_prefetches > 1_000, "{wallet_prefetches}");
}
