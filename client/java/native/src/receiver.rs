//! The native methods of `Receiver.java`.

use crate::exclusive::Exclusive;
use crate::jni::{Address, Buffer, Bytes, Env, This};
use crate::session::Session;
use crate::wire::{Reader, Writer};
use seriatim_client::marketdata::{InstrumentState, PublisherChannels, Receiver, ReceiverConfig, ReceiverError};
use seriatim_client::{Decimal, NO_PRICE, Side};
use std::time::Duration;

/// The row from which `LevelBuffer.java` reads a level.
#[repr(C)]
pub struct LevelRow {
    pub price: i64,
    pub quantity: i64,
    pub orders: u32,
}

type Handle = Address<Exclusive<Receiver>>;

fn read_config(settings: &mut Reader) -> ReceiverConfig {
    let mut config = ReceiverConfig::default();
    for _ in 0..settings.number() {
        match settings.text() {
            "aeron_dir" => config.aeron_dir = Some(settings.text().into()),
            "publishers" => {
                config.publishers = settings.list(|it| PublisherChannels {
                    channel: it.text().into(),
                    requests: it.flag().then(|| it.text().into()),
                });
            }
            "response_channel" => config.response_channel = Some(settings.text().into()),
            "gap_max" => config.gap_max = Some(settings.number()),
            "timeout" => config.timeout = Duration::from_nanos(settings.number()),
            other => unreachable!("there is no setting {other}"),
        }
    }
    config
}

/// Writes an `InstrumentState.java`.
fn write_listing(out: &mut Writer, listing: &InstrumentState) {
    let (terms, day) = (&listing.terms, &listing.statistics);
    let decimal = |Decimal { mantissa, exponent }| format!("{mantissa}E{exponent}");
    out.number(listing.instrument.into()).bytes(terms.symbol());
    out.bytes(decimal(terms.tick_size)).bytes(decimal(terms.lot_size));
    out.number(listing.phase as u64).number(listing.is_retired.into());
    out.number(listing.predecessor.map_or(0, |it| it.instrument.into()));
    for price in [day.open, day.high, day.low, day.last] {
        out.signed(price.unwrap_or(NO_PRICE));
    }
    out.signed(day.volume).number(day.trades);
    out.optional(listing.indication, |out, it| _ = out.signed(it.price).signed(it.volume).signed(it.surplus));
}

/// Returns what `write` writes about a receiver.
fn describe(env: Env, handle: &Handle, write: impl FnOnce(&Receiver, &mut Writer)) -> Bytes {
    env.guarded(|| {
        let mut out = Writer::default();
        handle.get().with(|receiver| {
            write(receiver, &mut out);
            Ok(env.array(&out.0))
        })
    })
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Receiver_connect(env: Env, _: This, settings: Bytes) -> Handle {
    env.guarded(|| {
        let receiver = Receiver::connect(&read_config(&mut Reader(&env.read(&settings))))?;
        Ok(Address::new(Exclusive::new("receiver", receiver)))
    })
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Session_receiver(
    env: Env,
    _: This,
    session: Address<Session>,
    settings: Bytes,
) -> Handle {
    env.guarded(|| {
        let receiver = session.get().client.receiver(&read_config(&mut Reader(&env.read(&settings))))?;
        Ok(Address::new(Exclusive::new("receiver", receiver)))
    })
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Receiver_poll(env: Env, _: This, handle: Handle, mut updates: Buffer) -> i32 {
    // SAFETY: an update is a row of integers.
    env.guarded(|| handle.get().with(|receiver| Ok(receiver.poll(unsafe { env.rows(&mut updates) })?.len() as i32)))
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Receiver_await(env: Env, _: This, handle: Handle, timeout_ns: i64) -> bool {
    env.guarded(|| handle.get().wait(env, timeout_ns, |receiver, timeout| Ok(receiver.wait(timeout)?)))
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Receiver_awaitCurrent(env: Env, _: This, handle: Handle, timeout_ns: i64) {
    env.guarded(|| {
        let mut text = String::new();
        let is_current =
            handle.get().wait(env, timeout_ns, |receiver, part| match receiver.wait_until_current(part) {
                Err(ReceiverError::NotCurrent(last)) => {
                    text = last;
                    Ok(false)
                }
                result => Ok(result.map(|()| true)?),
            })?;
        if is_current {
            return Ok(());
        }
        // The message ends with the time of the last part.
        let reason = text.rsplit_once(" (waited ").map_or(&*text, |(reason, _)| reason);
        let timeout = Duration::from_nanos(timeout_ns as u64);
        Err(ReceiverError::NotCurrent(format!("{reason} (waited {timeout:?})")).into())
    });
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Receiver_isCurrent(env: Env, _: This, handle: Handle) -> bool {
    env.guarded(|| handle.get().with(|receiver| Ok(receiver.is_current())))
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Receiver_lagNs(env: Env, _: This, handle: Handle) -> i64 {
    env.guarded(|| handle.get().with(|receiver| Ok(receiver.lag().map_or(i64::MAX, |lag| lag.as_nanos() as i64))))
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Receiver_livePublishers(env: Env, _: This, handle: Handle) -> i32 {
    env.guarded(|| handle.get().with(|receiver| Ok(receiver.live_publishers() as i32)))
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Receiver_levels(
    env: Env,
    _: This,
    handle: Handle,
    instrument: u32,
    side: i32,
    mut levels: Buffer,
) -> i32 {
    env.guarded(|| {
        // SAFETY: a level is a row of integers.
        let rows = unsafe { env.rows::<LevelRow>(&mut levels) };
        handle.get().with(|receiver| {
            let pairs = rows.iter_mut().zip(receiver.levels(instrument, Side::from(side as u8)));
            let copy =
                pairs.map(|(row, it)| *row = LevelRow { price: it.price, quantity: it.quantity, orders: it.orders });
            Ok(copy.count() as i32)
        })
    })
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Receiver_orders(
    env: Env,
    _: This,
    handle: Handle,
    instrument: u32,
    side: i32,
) -> Bytes {
    describe(env, &handle, |receiver, out| {
        let orders = Vec::from_iter(receiver.orders(instrument, Side::from(side as u8)));
        out.list(&orders, |out, it| _ = out.number(it.order_id).signed(it.price).signed(it.shown));
    })
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Receiver_position(env: Env, _: This, handle: Handle) -> Bytes {
    describe(env, &handle, |receiver, out| {
        let it = receiver.position();
        out.number(it.next_number).number(it.seq).signed(it.time_ns).number(it.is_consistent.into());
    })
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Receiver_instruments(env: Env, _: This, handle: Handle) -> Bytes {
    describe(env, &handle, |receiver, out| _ = out.list(receiver.instruments(), write_listing))
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Receiver_instrument(env: Env, _: This, handle: Handle, id: u32) -> Bytes {
    describe(env, &handle, |receiver, out| _ = out.optional(receiver.instrument(id), write_listing))
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Receiver_find(env: Env, _: This, handle: Handle, symbol: Bytes) -> Bytes {
    describe(env, &handle, |receiver, out| {
        out.optional(receiver.find(&String::from_utf8_lossy(&env.read(&symbol))), write_listing);
    })
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Receiver_close(env: Env, _: This, handle: Handle) {
    env.guarded(|| {
        handle.get().close();
        Ok(())
    });
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Receiver_free(env: Env, _: This, handle: Handle) {
    handle.free(env);
}
