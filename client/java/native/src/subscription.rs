//! The native methods of `Subscription.java`.

use crate::config;
use crate::exclusive::Exclusive;
use crate::failure::Failure;
use crate::jni::{Address, Buffer, Bytes, Env, This};
use crate::message::{DATA_BYTES_MAX, Row};
use crate::wire::{Reader, Writer};
use seriatim_client::{LogPosition, ReadError, Start, Subscription};
use std::collections::BTreeMap;
use std::time::Duration;

struct Subscriber {
    subscription: Subscription,
    topic_indexes: BTreeMap<String, i32>,
    /// An error that has followed some messages of a poll. The next poll reports it.
    error: Option<ReadError>,
}

impl Subscriber {
    /// Waits up to `timeout` for a first message, and copies those that have arrived and fit. Returns their count.
    #[inline]
    fn receive(&mut self, rows: &mut [Row], data: &mut [u8], timeout: Duration) -> Result<usize, Failure> {
        let (mut count, mut end) = (0, 0);
        while self.error.is_none() && count < rows.len() && end as usize + DATA_BYTES_MAX <= data.len() {
            match self.subscription.receive(if count == 0 { timeout } else { Duration::ZERO }) {
                Ok(Some(message)) => {
                    let topic_index = self.topic_indexes.get(&*message.topic).copied().unwrap_or(-1);
                    rows[count] = Row::write(&message, topic_index, data, end);
                    (end, count) = (rows[count].end, count + 1);
                }
                Ok(None) => break,
                Err(error) => self.error = Some(error),
            }
        }
        self.error.take_if(|_| count == 0).map_or(Ok(count), |error| Err(error.into()))
    }

    fn position(&self) -> Writer {
        let mut out = Writer::default();
        out.optional(self.subscription.position(), |out, it| {
            out.bytes(it.journal).number(it.next_seq).number(it.epoch.into());
            out.optional(it.time_ns, |out, time_ns| _ = out.signed(time_ns));
        });
        out
    }
}

fn read_start(arguments: &mut Reader) -> Start {
    match arguments.text() {
        "beginning" => Start::Beginning,
        "now" => Start::Now,
        "seq" => Start::Seq(arguments.number()),
        "time" => Start::TimeNs(arguments.number() as i64),
        "position" => Start::Position(LogPosition {
            journal: arguments.bytes().try_into().expect("an id has 16 bytes"),
            next_seq: arguments.number(),
            epoch: arguments.number() as u32,
            time_ns: arguments.flag().then(|| arguments.number() as i64),
        }),
        other => unreachable!("there is no start {other}"),
    }
}

type Handle = Address<Exclusive<Subscriber>>;

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Subscription_connect(env: Env, _: This, arguments: Bytes) -> Handle {
    env.guarded(|| {
        let arguments = env.read(&arguments);
        let arguments = &mut Reader(&arguments);
        let (config, topics) = (config::read(arguments), arguments.list(Reader::text));
        let subscription = Subscription::open(&config, &topics, read_start(arguments))?;
        let topic_indexes = topics.into_iter().map(String::from).zip(0..).collect();
        Ok(Address::new(Exclusive::new("subscription", Subscriber { subscription, topic_indexes, error: None })))
    })
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Subscription_poll(
    env: Env,
    _: This,
    handle: Handle,
    mut rows: Buffer,
    mut data: Buffer,
    timeout_ns: i64,
) -> i32 {
    env.guarded(|| {
        // SAFETY: a row has only integers, and the two buffers are distinct.
        let (rows, data, mut count) = unsafe { (env.rows(&mut rows), env.rows(&mut data), 0) };
        handle.get().wait(env, timeout_ns, |subscriber, timeout| {
            count = subscriber.receive(rows, data, timeout)?;
            Ok(count > 0)
        })?;
        Ok(count as i32)
    })
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Subscription_position(env: Env, _: This, handle: Handle) -> Bytes {
    env.guarded(|| handle.get().with(|subscriber| Ok(env.array(&subscriber.position().0))))
}

/// Returns the last position, or null if it was closed before.
#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Subscription_close(env: Env, _: This, handle: Handle) -> Bytes {
    env.guarded(|| Ok(handle.get().close().map(|subscriber| env.array(&subscriber.position().0)).unwrap_or_default()))
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Subscription_free(env: Env, _: This, handle: Handle) {
    handle.free(env);
}
