//! C ABI of market data over HTTP. One thread runs the WebSocket loop, one maintains the books, and others query them.

use super::sockets::{TlsFiles, listeners};
use crate::engine::handle::elements;
use crate::error::guard;
use crate::python::marketdata::share;
use crate::sequencer::snapshot::Bytes;
use gateways_io::acceptor::{Acceptor, MARKET_DATA_IDS};
use gateways_io::books::ReceiverHandle;
use http_io::ClientPolicy;
use http_io::agent::{AgentShared, WebSocketAgent};
use load::websocket::{WebSocketLoad, WebSocketTotals};
use std::cell::UnsafeCell;
use std::ffi::{CStr, c_char, c_int};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use web::market::query::{MarketQuery, run_query};

/// The agent is used only by the thread that runs it; the rest is shared.
pub struct WebSocketGateway {
    agent: UnsafeCell<WebSocketAgent>,
    shared: Arc<AgentShared>,
}

/// The loop's statistics: `seriatim_web_counts_t`.
#[repr(C)]
pub struct ClientCounts {
    clients: u64,
    slow_consumers: u64,
}

/// # Safety
/// `sockets` points to `count` listening sockets, whose ownership passes to the gateway; `tls` is null or valid; `keys`
/// points to `key_count` hashes of 32 bytes; `gateway` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_web_new(
    sockets: *const c_int,
    count: usize,
    tls: *const TlsFiles,
    keys: *const u8,
    key_count: usize,
    per_second: u32,
    gateway: *mut *mut WebSocketGateway,
) -> c_int {
    guard(|| {
        let (sockets, keys) = unsafe { (listeners(sockets, count), elements(keys.cast::<[u8; 32]>(), key_count)) };
        let tls = unsafe { tls.as_ref().map(|files| files.read()) }.transpose()?;
        let policy = ClientPolicy { keys: keys.iter().copied().collect(), per_second };
        let shared = Arc::<AgentShared>::default();
        let agent = WebSocketAgent::new(Acceptor::new(sockets, tls, MARKET_DATA_IDS)?, policy, Arc::clone(&shared));
        unsafe { *gateway = Box::into_raw(Box::new(WebSocketGateway { agent: UnsafeCell::new(agent), shared })) };
        Ok(0)
    })
}

/// # Safety
/// `gateway` comes from `seriatim_web_new`, no thread is in a call on it, and it is not used afterwards.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_web_free(gateway: *mut WebSocketGateway) {
    if !gateway.is_null() {
        drop(unsafe { Box::from_raw(gateway) });
    }
}

/// # Safety
/// `gateway` is live, and only one thread ever runs it.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_web_run(gateway: *const WebSocketGateway) -> c_int {
    guard(|| unsafe { &mut *(*gateway).agent.get() }.run().map(|()| 0))
}

/// # Safety
/// `gateway` is live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_web_stop(gateway: *const WebSocketGateway) {
    unsafe { &*gateway }.shared.is_stopping.store(true, Ordering::Release);
}

/// # Safety
/// `gateway` and `receiver` are live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_web_books(gateway: *const WebSocketGateway, receiver: *const ReceiverHandle) {
    let (gateway, books) = unsafe { (&*gateway, share(receiver)) };
    gateway.shared.source.set_books(books);
}

/// # Safety
/// `gateway` is live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_web_books_changed(gateway: *const WebSocketGateway) {
    unsafe { &*gateway }.shared.source.read(|_, _| ());
}

/// # Safety
/// `gateway` is live; `counts` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_web_counts(gateway: *const WebSocketGateway, counts: *mut ClientCounts) {
    let shared = unsafe { &(*gateway).shared };
    let [clients, slow_consumers] =
        [&shared.clients, &shared.slow_consumers].map(|count| count.load(Ordering::Relaxed));
    unsafe { *counts = ClientCounts { clients, slow_consumers } };
}

/// # Safety
/// `gateway` is live; `symbol` is a C string; `bytes` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_web_answer(
    gateway: *const WebSocketGateway,
    symbol: *const c_char,
    query: u8,
    number: u64,
    interval_s: u32,
    bytes: *mut *mut Bytes,
) -> c_int {
    let (shared, symbol) = unsafe { (&(*gateway).shared, CStr::from_ptr(symbol)) };
    let query = match query {
        1 => MarketQuery::Book(number as usize),
        2 => MarketQuery::Trades(number),
        3 => MarketQuery::Statistics,
        _ => MarketQuery::Bars { interval_s: interval_s.into(), after: number },
    };
    let found = shared.source.read(|view, _| {
        let is_current = view.cache.is_current();
        is_current.then(|| run_query(query, symbol.to_bytes(), view))
    });
    match found {
        None => 0,
        Some(None) => 2,
        Some(Some(text)) => {
            unsafe { *bytes = Bytes::handed_out(text) };
            1
        }
    }
}

/// # Safety
/// `key` is a C string; `load` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_web_load_new(
    port: u16,
    key: *const c_char,
    clients: usize,
    slow_consumers: usize,
    load: *mut *mut WebSocketLoad,
) -> c_int {
    guard(|| {
        let key = unsafe { CStr::from_ptr(key) }.to_string_lossy();
        let made = WebSocketLoad::new(port, &key, clients, slow_consumers)?;
        unsafe { *load = Box::into_raw(Box::new(made)) };
        Ok(0)
    })
}

/// # Safety
/// `load` comes from `seriatim_web_load_new` and is not used afterwards.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_web_load_free(load: *mut WebSocketLoad) {
    if !load.is_null() {
        drop(unsafe { Box::from_raw(load) });
    }
}

/// # Safety
/// `load` is live, and no other call on it runs; `totals` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_web_load_run(
    load: *mut WebSocketLoad,
    duration_ns: u64,
    totals: *mut WebSocketTotals,
) -> c_int {
    let (load, buffer) = unsafe { (&mut *load, &mut *totals) };
    guard(|| {
        *buffer = load.run(Duration::from_nanos(duration_ns))?;
        Ok(0)
    })
}
