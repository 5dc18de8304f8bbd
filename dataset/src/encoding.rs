//! Encodes the commands of imports, playbacks and backtests.

use engine::command::Command;
use engine::{encode_order_command, message};

/// Writes an instrument's symbol and sizes.
macro_rules! write_terms {
    ($message:ident, $terms:expr) => {{
        $message.symbol(&$terms.symbol);
        let mut tick = $message.tick_size_encoder();
        tick.mantissa($terms.tick_size.mantissa).exponent($terms.tick_size.exponent);
        let mut lot = tick.parent().expect("a composite is inside a message").lot_size_encoder();
        lot.mantissa($terms.lot_size.mantissa).exponent($terms.lot_size.exponent);
    }};
}

/// Like [`encode_order_command`], but also for listings, instrument rules, phases and busts.
pub fn encode(command: &Command, body: &mut [u8]) -> usize {
    match command {
        Command::DefineInstrument(terms) => message!(define_instrument_codec::DefineInstrumentEncoder, body, |it| {
            it.instrument(terms.id);
            write_terms!(it, terms)
        }),
        Command::AmendInstrument(amend) => message!(amend_instrument_codec::AmendInstrumentEncoder, body, |it| {
            it.instrument(amend.instrument).successor(amend.successor.id);
            write_terms!(it, amend.successor)
        }),
        Command::DelistInstrument(delist) => {
            message!(delist_instrument_codec::DelistInstrumentEncoder, body, |it| it.instrument(delist.instrument))
        }
        Command::SetInstrumentRules(set) => {
            message!(set_instrument_rules_codec::SetInstrumentRulesEncoder, body, |it| {
                it.instrument(set.instrument).band_low_opt(set.band_low.get()).band_high_opt(set.band_high.get());
                it.collar_opt(set.collar.get()).reference_price_opt(set.reference_price.get());
                it.max_order_qty_opt(set.order_quantity_max.get()).max_order_value_opt(set.order_value_max.get())
            })
        }
        Command::SetPhase(set) => {
            message!(set_phase_codec::SetPhaseEncoder, body, |it| it.instrument_opt(set.instrument).phase(set.phase))
        }
        Command::BustTrade(bust) => message!(bust_trade_codec::BustTradeEncoder, body, |it| it.trade_id(bust.trade_id)),
        _ => encode_order_command(command, body),
    }
}
