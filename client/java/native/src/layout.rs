//! The offsets and constants of the rows. Java asks for each by name when it loads a class, so it has no copy.

use crate::command::Row;
use crate::jni::{Bytes, Env, This};
use crate::message;
use crate::receiver::LevelRow;
use seriatim_client::marketdata::Update;
use seriatim_client::messages::event_flags::EventFlags;
use seriatim_client::messages::market_flags::MarketFlags;
use seriatim_client::{ALL_INSTRUMENTS, Error, EventRow, ExecInst, NO_PRICE, Optional};
use std::mem::offset_of;

fn width<R, F>(_: fn(&R) -> &F) -> usize {
    size_of::<F>()
}

/// Lists a row's size as `NAME`, and each field's offset as `NAME.FIELD:WIDTH`.
macro_rules! layout {
    ($name:literal, $row:ty: $($($field:ident).+),+) => {
        [
            ($name.to_string(), size_of::<$row>() as i64),
            $((
                format!("{}.{}:{}", $name, [$(stringify!($field)),+].join("."), width(|row: &$row| &row.$($field).+)),
                offset_of!($row, $($field).+) as i64,
            )),+
        ]
    };
}

fn constants() -> Vec<(String, i64)> {
    let values = [
        ("NO_PRICE", NO_PRICE),
        ("ABSENT", Optional::NONE.raw()),
        ("ALL_INSTRUMENTS", ALL_INSTRUMENTS.into()),
        ("POST_ONLY", ExecInst(0).set_post_only(true).0.into()),
        ("LAST", EventFlags(0).set_last(true).0.into()),
        ("REPEATED", EventFlags(0).set_repeated(true).0.into()),
        ("END_OF_EVENT", MarketFlags(0).set_end_of_event(true).0.into()),
        ("AUCTION", MarketFlags(0).set_auction(true).0.into()),
        ("RETIRED", MarketFlags(0).set_retired(true).0.into()),
        ("MESSAGE_DATA_BYTES_MAX", message::DATA_BYTES_MAX as i64),
    ];
    let mut all = Vec::from(values.map(|(name, value)| (name.to_string(), value)));
    all.extend(layout!("event", EventRow:
        seq, time_ns, number, order_id, cl_ord_id, orig_cl_ord_id, price, quantity, leaves, contra_order_id,
        contra_cl_ord_id, contra_leaves, contra_session, session, index, instrument, account, template, kind, side,
        ord_type, time_in_force, reason, liquidity, priority_kept, flags, outcome
    ));
    all.extend(layout!("command", Row:
        plain.kind, plain.side, plain.ord_type, plain.time_in_force, plain.instrument, plain.account, plain.cl_ord_id,
        plain.orig_cl_ord_id, plain.price, plain.quantity, number, stop_price, display_quantity, minimum_quantity,
        expire_time_ns, self_trade_group, instructions, self_trade_prevention, is_extended
    ));
    all.extend(layout!("message", message::Row:
        seq, time_ns, reply_to, session, topic_index, topic_start, user_start, payload_start, end
    ));
    all.extend(layout!("update", Update:
        number, seq, time_ns, order_id, trade_id, price, quantity, left, index, instrument, orders, kind, side, flags,
        state
    ));
    all.extend(layout!("level", LevelRow: price, quantity, orders));
    all
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Native_constant(env: Env, _: This, name: Bytes) -> i64 {
    env.guarded(|| {
        let name = String::from_utf8_lossy(&env.read(&name)).into_owned();
        let found = constants().into_iter().find_map(|(known, value)| (known == name).then_some(value));
        Ok(found.ok_or_else(|| Error::System(format!("the native library has no {name}; use the one of this jar")))?)
    })
}
