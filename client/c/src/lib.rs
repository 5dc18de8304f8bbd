//! The blocking client as a C library. cbindgen generates `include/seriatim.h` from these files, with their comments.

// The header's introduction states the contract of all pointers once.
#![allow(clippy::missing_safety_doc)]

mod books;
mod config;
mod error;
mod pointers;
mod publish;
mod queries;
mod receiver;
mod subscribe;

use config::SeriatimConfig;
use error::{SeriatimStatus, guarded};
use pointers::{c_text, many, many_mut, one, one_mut};
use seriatim_client::{Amount, Client, Command, CommandRow, Config, Error, Event, EventRow};
use std::ffi::c_char;
use std::ptr::null_mut;
use std::time::Duration;

/// One session on a venue. It numbers its commands and resends the unanswered ones after a reconnect, so that each is
/// executed exactly once. A thread of its own keeps the logon.
pub struct SeriatimClient(Client);

/// The `kind` of a command.
#[repr(u8)]
pub enum SeriatimCommandKind {
    /// A new order.
    NewOrder = 10,
    /// Cancels the order `orig_cl_ord_id`.
    CancelOrder = 11,
    /// Takes `quantity` off the order `orig_cl_ord_id`.
    ReduceOrder = 12,
    /// Gives the order `orig_cl_ord_id` a new `cl_ord_id`, `price` and `quantity`.
    ReplaceOrder = 13,
    /// Cancels the session's orders in `instrument` on `side`.
    MassCancel = 14,
}

/// The last event of its session that a program has, together with all before it.
#[derive(Clone, Copy)]
#[repr(C)]
pub struct SeriatimLastEvent {
    /// The event's number in its session; 0 before the first.
    pub number: u64,
    /// The log's epoch at that time if it was `relaxed`; otherwise 0.
    pub epoch: u32,
}

/// Connects and logs on. `*client` becomes the client, which `seriatim_free` frees, or NULL on failure.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_connect(
    config: *const SeriatimConfig,
    client: *mut *mut SeriatimClient,
) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type, as are those within `config`.
    unsafe { open(config, client, Client::connect) }
}

/// Like `seriatim_connect`, as the successor of the client with this `seriatim_instance` on `config->session`. The
/// logon is refused if the venue has another journal, or another client has logged on to the session since.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_resume(
    config: *const SeriatimConfig,
    instance: u64,
    client: *mut *mut SeriatimClient,
) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type, as are those within `config`.
    unsafe { open(config, client, |config| Client::resume(config, instance)) }
}

/// Sets `*instance` to the random number that identifies this client.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_instance(client: *const SeriatimClient, instance: *mut u64) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type.
    unsafe { output(client, instance, "instance", Client::instance) }
}

/// Sets `*session` to the session's id.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_session(client: *const SeriatimClient, session: *mut u32) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type.
    unsafe { output(client, session, "session", |client| Ok(client.session())) }
}

/// Sets `*last_event` to the last event that the program was given, together with all before it.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_last_event(
    client: *const SeriatimClient,
    last_event: *mut SeriatimLastEvent,
) -> SeriatimStatus {
    let read = |client: &Client| client.last_event().map(|at| SeriatimLastEvent { number: at.number, epoch: at.epoch });
    // SAFETY: each pointer is null or valid for its type.
    unsafe { output(client, last_event, "last_event", read) }
}

/// Sends one command, and sets `*number` to the number that its events carry. It waits only for a reconnect, or while
/// the window is full; polling makes room.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_submit(
    client: *const SeriatimClient,
    command: *const CommandRow,
    number: *mut u64,
) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type.
    unsafe { output(client, number, "number", |client| client.submit(one(command, "command")?)) }
}

/// Like `seriatim_submit`, for any SBE message with its header.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_submit_sbe(
    client: *const SeriatimClient,
    message: *const u8,
    length: usize,
    number: *mut u64,
) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type, and `message` for `length` bytes.
    unsafe { output(client, number, "number", |client| client.submit(many(message, length, "message")?)) }
}

/// Sends commands until the window is full. Sets `*sent` to their count, and `*first_number` to the number of the
/// first. Poll to make room for the rest. It waits only for a reconnect. It stops before a command of an unknown kind,
/// and fails if that is the first.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_send(
    client: *const SeriatimClient,
    commands: *const CommandRow,
    count: usize,
    sent: *mut usize,
    first_number: *mut u64,
) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type, and `commands` for `count` rows.
    unsafe {
        counted(client, sent, "sent", |client| {
            let first_number = one_mut(first_number, "first_number")?;
            let numbers = client.send(many(commands, count, "commands")?)?;
            *first_number = numbers.start;
            Ok(numbers.count())
        })
    }
}

/// Sends one command like `seriatim_submit`, and waits for its response. Writes its events to `events`, and sets
/// `*count`. Those beyond `capacity` are kept for `seriatim_poll`, like all other events. A reject is an event, not an
/// error.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_call(
    client: *const SeriatimClient,
    command: *const CommandRow,
    events: *mut EventRow,
    capacity: usize,
    count: *mut usize,
) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type, and `events` for `capacity` rows.
    unsafe { counted(client, count, "count", |client| call(client, one(command, "command")?, events, capacity)) }
}

/// Like `seriatim_call`, for any SBE message with its header.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_call_sbe(
    client: *const SeriatimClient,
    message: *const u8,
    length: usize,
    events: *mut EventRow,
    capacity: usize,
    count: *mut usize,
) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type, `message` for `length` bytes, and `events` for `capacity`
    // rows.
    unsafe {
        counted(client, count, "count", |client| call(client, many(message, length, "message")?, events, capacity))
    }
}

/// Writes up to `capacity` of the events that have arrived to `events`, and sets `*count`. It never waits. When there
/// are none, it returns the error of a session that cannot go on.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_poll(
    client: *const SeriatimClient,
    events: *mut EventRow,
    capacity: usize,
    count: *mut usize,
) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type, and `events` for `capacity` rows. An `Event` is a row.
    unsafe {
        counted(client, count, "count", |client| Ok(client.poll(many_mut(events.cast(), capacity, "events")?)?.len()))
    }
}

/// Waits until `seriatim_poll` has events, but not longer than `timeout_ns`, and sets `*has_events`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_wait(
    client: *const SeriatimClient,
    timeout_ns: u64,
    has_events: *mut bool,
) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type.
    unsafe { output(client, has_events, "has_events", |client| client.wait(Duration::from_nanos(timeout_ns))) }
}

/// Asks the log for the outcome of a command after `SERIATIM_STATUS_OUTCOME_UNKNOWN`, and sets `*event`, whose
/// `outcome` is a `SeriatimOutcomeKind`. The result is final: a command that is not executed by then never will be.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_outcome(
    client: *const SeriatimClient,
    number: u64,
    event: *mut EventRow,
) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type.
    unsafe { output(client, event, "event", |client| Ok(client.outcome(number)?.0)) }
}

/// Waits until the node has all commands, and disconnects. The session and its orders remain, and `seriatim_poll` still
/// returns the events that were read. Calls that wait in other threads fail.
///
/// It returns `SERIATIM_STATUS_OUTCOME_UNKNOWN`, after disconnecting, if commands are unconfirmed after the timeout and
/// no earlier error has reported them. In a forked child it does nothing.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_close(client: *const SeriatimClient) -> SeriatimStatus {
    // SAFETY: the pointer is null or a live client.
    guarded(|| unsafe { one(client, "client") }?.0.close())
}

/// Closes a client like `seriatim_close`, and frees it even if that fails. No other thread may be using it. NULL is
/// ignored.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_free(client: *mut SeriatimClient) -> SeriatimStatus {
    // SAFETY: a client that is not null is a box from `seriatim_connect`, which nobody uses again.
    guarded(|| if client.is_null() { Ok(()) } else { unsafe { Box::from_raw(client) }.0.close() })
}

/// Returns the trade id of a fill or a bust; otherwise 0.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_trade_id(event: *const EventRow) -> u64 {
    // SAFETY: the pointer is null or valid for its type.
    unsafe { one(event, "event") }.ok().and_then(|row| Event(*row).trade_id()).unwrap_or(0)
}

/// The fee of a funded fill, or the one that a bust reverses. It is in the quote asset, and negative for a rebate.
#[repr(C)]
pub struct SeriatimFee {
    /// The low half of a 128-bit count of the asset's smallest unit.
    pub units_low: u64,
    /// The high half, with the sign.
    pub units_high: i64,
    /// Number of decimals of the asset.
    pub decimals: u8,
    /// The exact fee in whole assets, such as "-0.25". It ends with NUL.
    pub text: [c_char; 47],
}

/// Writes the fee of a funded fill or bust to `*fee`. Returns false, and writes nothing, for other events and for NULL.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_fee(event: *const EventRow, fee: *mut SeriatimFee) -> bool {
    // SAFETY: each pointer is null or valid for its type.
    let (event, out) = unsafe { (one(event, "event"), one_mut(fee, "fee")) };
    let (Ok(Some(amount)), Ok(out)) = (event.map(EventRow::fee), out) else { return false };
    *out = amount.into();
    true
}

impl From<Amount> for SeriatimFee {
    fn from(amount: Amount) -> Self {
        let (units_low, units_high) = (amount.units as u64, (amount.units >> u64::BITS) as i64);
        Self { units_low, units_high, decimals: amount.decimals, text: c_text(amount) } // 39 digits, a sign and a point
    }
}

/// Sets `*client` to the client that `connect` returns, or to null. All pointers must be null or valid.
unsafe fn open(
    config: *const SeriatimConfig,
    client: *mut *mut SeriatimClient,
    connect: impl FnOnce(&Config) -> Result<Client, Error>,
) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type, as are those within `config`.
    guarded(|| unsafe {
        let client = one_mut(client, "client")?;
        *client = null_mut();
        *client = Box::into_raw(Box::new(SeriatimClient(connect(&one(config, "config")?.read()?)?)));
        Ok(())
    })
}

/// Writes the result of `work` to `out`. Both pointers, which must be null or valid, are checked before it runs.
unsafe fn output<T>(
    client: *const SeriatimClient,
    out: *mut T,
    name: &str,
    work: impl FnOnce(&Client) -> Result<T, Error>,
) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type.
    guarded(|| unsafe {
        let out = one_mut(out, name)?;
        *out = work(&one(client, "client")?.0)?;
        Ok(())
    })
}

/// Like [`output`], but a failure sets the count to 0, so that a caller who ignores it reads no stale events.
unsafe fn counted(
    client: *const SeriatimClient,
    count: *mut usize,
    name: &str,
    work: impl FnOnce(&Client) -> Result<usize, Error>,
) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type.
    unsafe {
        _ = one_mut(count, name).map(|count| *count = 0);
        output(client, count, name, work)
    }
}

/// Makes a call. `events` must be null or valid for `capacity` rows.
unsafe fn call(
    client: &Client,
    command: &(impl Command + ?Sized),
    events: *mut EventRow,
    capacity: usize,
) -> Result<usize, Error> {
    // SAFETY: an `Event` has the layout of a row.
    Ok(client.call(command, unsafe { many_mut(events.cast(), capacity, "events") }?)?.len())
}
