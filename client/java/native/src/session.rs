//! The native methods of `Session.java` and `Event.java`.

use crate::call_steps::Call;
use crate::calls::Calls;
use crate::command::{Row, read_body};
use crate::config;
use crate::failure::Failure;
use crate::jni::{Address, Buffer, Bytes, Env, This};
use crate::reading::{self, Query, Request};
use crate::sending::{Command, Messages, Start, Turn, Wanted};
use crate::wire::{Reader, Writer};
use client::config::MS_NS;
use client::reader::tables;
use client::wait::{Goal, Wait};
use client_io::shared::Guard;
use seriatim_client::{Client, EventRow};

/// Interval at which a wait looks for an interrupt, unless it is parked. A park lasts at most 100 ms.
const INTERRUPT_INTERVAL_NS: i64 = 10 * MS_NS;

pub struct Session {
    pub client: Client,
    calls: Calls,
}

fn begin(start: Start, link: &mut Guard, arguments: &mut Reader) -> Result<Box<dyn Call>, Failure> {
    Ok(match arguments.text() {
        "turn" => Box::new(Turn(start.wait(Goal::LoggedOn(start.slot)))),
        "submit" => Box::new(Command::new(start, read_body(arguments)?, Wanted::Number)),
        "call" => Box::new(Command::new(start, read_body(arguments)?, Wanted::Events)),
        "outcome" => Box::new(Command::query(start, link, arguments.number())?),
        "publish" => Box::new(Command::publish(start, arguments.text(), arguments)?),
        "publishMany" => Box::new(Messages::new(start, link, arguments)?),
        "request" => Box::new(Request::new(start, link, arguments)?),
        "orders" => Box::new(Query::new(start, link, tables::orders_query, reading::orders)?),
        "instruments" => Box::new(Query::new(start, link, tables::instruments_query, reading::instruments)?),
        "balances" => Box::new(Query::new(start, link, tables::balances_query, reading::balances)?),
        other => unreachable!("there is no call {other}"),
    })
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Session_connect(env: Env, _: This, settings: Bytes) -> Address<Session> {
    env.guarded(|| {
        let arguments = env.read(&settings);
        let arguments = &mut Reader(&arguments);
        let config = config::read(arguments);
        let resumes = arguments.flag();
        let client = if resumes { Client::resume(&config, arguments.number()) } else { Client::connect(&config) }?;
        Ok(Address::new(Session { client, calls: Calls::default() }))
    })
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Session_free(env: Env, _: This, session: Address<Session>) {
    session.free(env);
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Session_id(env: Env, _: This, session: Address<Session>) -> i32 {
    env.guarded(|| Ok(session.get().client.session() as i32))
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Session_instance(env: Env, _: This, session: Address<Session>) -> i64 {
    env.guarded(|| Ok(session.get().client.instance()? as i64))
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Session_lastEvent(env: Env, _: This, session: Address<Session>) -> Bytes {
    env.guarded(|| {
        let last = session.get().calls.last_event(&session.get().client)?;
        Ok(env.array(&Writer::default().number(last.number).number(last.epoch.into()).0))
    })
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Session_delivered(env: Env, _: This, session: Address<Session>, id: i64) {
    env.guarded(|| {
        session.get().calls.on_delivered(id as u64);
        Ok(())
    })
}

/// Sends the rows `from..to`, and writes their numbers. Returns their count, or -1 if it must wait for its turn.
#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Session_send(
    env: Env,
    _: This,
    session: Address<Session>,
    mut commands: Buffer,
    from: i32,
    to: i32,
) -> i32 {
    env.guarded(|| {
        let Session { client, calls } = session.get();
        let ((link, slot), has_unsent) = (client.parts(), calls.has_unsent());
        if has_unsent || !link.lock()?.is_writable(slot, link.now_ns())? {
            return Ok(-1);
        }
        // SAFETY: every bit pattern is a valid row.
        let rows = &mut unsafe { env.rows::<Row>(&mut commands) }[from as usize..to as usize];
        let numbers = client.send(rows)?;
        Ok(numbers.zip(rows).map(|(number, row)| row.number = number).count() as i32)
    })
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Session_poll(
    env: Env,
    _: This,
    session: Address<Session>,
    mut events: Buffer,
) -> i32 {
    // SAFETY: an event is a row of integers.
    env.guarded(|| Ok(session.get().client.poll(unsafe { env.rows(&mut events) })?.len() as i32))
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Session_await(
    env: Env,
    _: This,
    session: Address<Session>,
    timeout_ns: i64,
) -> bool {
    env.guarded(|| {
        let (link, slot) = session.get().client.parts();
        let mut wait = Wait::new(Goal::Events(slot), timeout_ns, link.now_ns());
        while !link.wait(&mut wait, INTERRUPT_INTERVAL_NS)? {
            env.check_interrupt()?;
        }
        Ok(link.lock()?.session(slot).events().available(1) > 0)
    })
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Session_start(
    env: Env,
    _: This,
    session: Address<Session>,
    id: i64,
    arguments: Bytes,
) -> Bytes {
    env.guarded(|| {
        let (Session { client, calls }, arguments) = (session.get(), env.read(&arguments));
        let (link, slot) = client.parts();
        let results = calls.start(link, id as u64, |link, now_ns| {
            begin(Start { slot, timeout_ns: link.config().timeout_ns, now_ns }, link, &mut Reader(&arguments))
        })?;
        Ok(env.array(&results.0))
    })
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Session_abandon(
    env: Env,
    _: This,
    session: Address<Session>,
    id: i64,
) -> Bytes {
    env.guarded(|| {
        let Session { client, calls } = session.get();
        Ok(calls.abandon(client.parts().0, id as u64)?.map(|text| env.array(text.as_bytes())).unwrap_or_default())
    })
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Session_nextResults(env: Env, _: This, session: Address<Session>) -> Bytes {
    env.guarded(|| {
        let Session { client, calls } = session.get();
        Ok(calls.next_results(client.parts().0)?.map(|results| env.array(&results.0)).unwrap_or_default())
    })
}

#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Session_close(env: Env, _: This, session: Address<Session>) {
    env.guarded(|| {
        let closed = session.get().client.close();
        session.get().calls.close();
        Ok(closed?)
    });
}

/// Returns the fee of a row as a decimal number, or null.
#[unsafe(no_mangle)]
extern "system" fn Java_seriatim_client_Event_fee(env: Env, _: This, row: Bytes) -> Bytes {
    env.guarded(|| {
        let row = EventRow::from_le_bytes(&env.read(&row).try_into().expect("the array holds one row"));
        Ok(row.fee().map(|fee| env.array(fee.to_string().as_bytes())).unwrap_or_default())
    })
}
