//! C ABI of the FIX gateway. One thread runs the order entry loop, one the market data loop, and a third serves their
//! requests.

use super::sockets::{TlsFiles, listeners};
use crate::engine::handle::{InstrumentRow, elements};
use crate::error::guard;
use crate::python::marketdata::share;
use engine::rows::EventRow;
use fix::client::RecordedEvents;
use fix::session::dictionary::Dictionary;
use fix::wire::write::CompIds;
use fix_io::conductor::{Admission, ConductorRequest, OrderMessage, SentStreams};
use fix_io::market_agent::{MarketAgent, MarketMessage};
use fix_io::order_agent::OrderAgent;
use fix_io::timing::PublishedLatencies;
use gateways_io::acceptor::{Acceptor, MARKET_DATA_IDS, ORDER_ENTRY_IDS};
use gateways_io::books::ReceiverHandle;
use load::fix_client::{FixLoad, run};
use load::session::LoadResult;
use mio::Waker;
use sequencer_io::client::link::Streams;
use sequencer_io::error::{Code, Error};
use std::cell::UnsafeCell;
use std::ffi::{CStr, CString, c_char, c_int};
use std::net::TcpStream;
use std::os::fd::{FromRawFd, OwnedFd};
use std::rc::Rc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// The standard dictionaries, indexed by `Version`.
const SHIPPED: [&str; 3] = [
    include_str!("../../../gateways/fix/dictionaries/fix42.txt"),
    include_str!("../../../gateways/fix/dictionaries/fix44.txt"),
    include_str!("../../../gateways/fix/dictionaries/fix50sp2.txt"),
];

/// A request to the conductor: `seriatim_fix_wish_t`.
#[repr(C)]
pub struct RequestFields {
    kind: u8,
    client: u32,
    session: u32,
    first: u64,
    last: u64,
    bytes: *const u8,
    byte_count: usize,
    text: *const c_char,
}

/// A client's settings: `seriatim_fix_admission_t`.
#[repr(C)]
pub struct AdmissionFields {
    day_began_ns: i64,
    cancel_after_ns: i64,
    messages_per_s: u32,
    dictionary: u32,
}

impl From<&AdmissionFields> for Admission {
    fn from(fields: &AdmissionFields) -> Self {
        let AdmissionFields { day_began_ns, cancel_after_ns, messages_per_s, dictionary } = *fields;
        let dictionary = (dictionary as usize).checked_sub(1).map(|own| SHIPPED.len() + own);
        Self { dictionary, messages_per_s, cancel_after_ns, day_began_ns }
    }
}

/// The buffers of the last request, which the caller borrows until the next one.
#[derive(Default)]
struct LastRequest {
    bytes: Vec<u8>,
    text: CString,
}

/// Each agent is used only by the thread that runs it; the other fields are shared.
pub struct FixGateway {
    agent: UnsafeCell<OrderAgent>,
    inbox: Mutex<Sender<OrderMessage>>,
    market: UnsafeCell<MarketAgent>,
    market_inbox: Mutex<Sender<MarketMessage>>,
    market_waker: Waker,
    requests: Mutex<(Receiver<ConductorRequest>, LastRequest)>,
    latencies: Arc<PublishedLatencies>,
}

impl FixGateway {
    fn send_to_orders(&self, message: OrderMessage) {
        send(&self.inbox, message);
    }

    fn send_to_market(&self, message: MarketMessage) {
        send(&self.market_inbox, message);
        self.market_waker.wake().ok(); // on failure the loop polls soon anyway
    }
}

fn send<T>(inbox: &Mutex<Sender<T>>, message: T) {
    let inbox = inbox.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
    inbox.send(message).ok(); // the loop has ended
}

/// Parses the standard dictionaries, followed by `own`.
fn dictionaries(own: &[String]) -> Result<Vec<Rc<Dictionary>>, Error> {
    let read = |text: &str| {
        Dictionary::read(text).map(Rc::new).map_err(|bad| {
            Error::new(Code::InvalidArgument, format!("line {} of a FIX dictionary: {}", bad.line, bad.reason_text))
        })
    };
    SHIPPED.into_iter().chain(own.iter().map(String::as_str)).map(read).collect()
}

/// # Safety
/// `orders` points to `order_count` listening sockets and `market` to `market_count`, whose ownership passes to the
/// gateway; `tls` is null or valid; `own_dictionaries` points to `dictionary_count` C strings; `gateway` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_fix_new(
    orders: *const c_int,
    order_count: usize,
    market: *const c_int,
    market_count: usize,
    tls: *const TlsFiles,
    own_dictionaries: *const *const c_char,
    dictionary_count: usize,
    logs_messages: bool,
    gateway: *mut *mut FixGateway,
) -> c_int {
    guard(|| {
        let (orders, market, own) = unsafe {
            let own = elements(own_dictionaries, dictionary_count);
            (listeners(orders, order_count), listeners(market, market_count), own)
        };
        let own: Vec<_> =
            own.iter().map(|text| unsafe { CStr::from_ptr(*text) }.to_string_lossy().into_owned()).collect();
        let tls = unsafe { tls.as_ref().map(|files| files.read()) }.transpose()?;
        let (request, requests) = channel();
        let ((sender, inbox), (market_sender, market_inbox)) = (channel(), channel());
        let (acceptor, market_door) =
            (Acceptor::new(orders, tls.clone(), ORDER_ENTRY_IDS)?, Acceptor::new(market, tls, MARKET_DATA_IDS)?);
        let (market_waker, market_port) = (market_door.waker()?, market_door.port());
        let market = MarketAgent::new(market_door, dictionaries(&own)?, logs_messages, request.clone(), market_inbox);
        let (dictionaries, latencies) = (dictionaries(&own)?, Arc::new(PublishedLatencies::default()));
        let agent =
            OrderAgent::new(acceptor, market_port, dictionaries, logs_messages, request, inbox, Arc::clone(&latencies));
        let made = FixGateway {
            agent: UnsafeCell::new(agent),
            inbox: Mutex::new(sender),
            market: UnsafeCell::new(market),
            market_inbox: Mutex::new(market_sender),
            market_waker,
            requests: Mutex::new((requests, LastRequest::default())),
            latencies,
        };
        unsafe { *gateway = Box::into_raw(Box::new(made)) };
        Ok(0)
    })
}

/// # Safety
/// `gateway` comes from `seriatim_fix_new`, no thread is in a call on it, and it is not used afterwards.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_fix_free(gateway: *mut FixGateway) {
    if !gateway.is_null() {
        drop(unsafe { Box::from_raw(gateway) });
    }
}

/// # Safety
/// `gateway` is live, and only one thread ever runs it.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_fix_run(gateway: *const FixGateway) -> c_int {
    guard(|| unsafe { &mut *(*gateway).agent.get() }.run().map(|()| 0))
}

/// # Safety
/// `gateway` is live, and only one thread ever runs its market data.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_fix_run_market(gateway: *const FixGateway) -> c_int {
    guard(|| unsafe { &mut *(*gateway).market.get() }.run().map(|()| 0))
}

/// # Safety
/// `gateway` is live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_fix_stop(gateway: *const FixGateway) {
    let gateway = unsafe { &*gateway };
    gateway.send_to_orders(OrderMessage::Stop);
    gateway.send_to_market(MarketMessage::Stop);
}

/// # Safety
/// `gateway` is live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_fix_figure(gateway: *const FixGateway, index: usize) -> u64 {
    unsafe { &*gateway }.latencies.read(index)
}

/// # Safety
/// `gateway` is live, only one thread ever calls this, and `request` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_fix_wish(
    gateway: *const FixGateway,
    timeout_ns: u64,
    request: *mut RequestFields,
) -> c_int {
    let mut requests = unsafe { (*gateway).requests.lock() }.unwrap_or_else(std::sync::PoisonError::into_inner);
    let (requests, last_request) = &mut *requests;
    let Ok(next) = requests.recv_timeout(Duration::from_nanos(timeout_ns)) else { return 0 };
    let (mut bytes, mut text) = (Vec::new(), String::new());
    let (kind, client, session, first, last) = match next {
        ConductorRequest::Connect => (1, 0, 0, 0, 0),
        ConductorRequest::Admit { client, logon: message, address } => {
            (bytes, text) = (message, address.to_string());
            (2, client, 0, 0, 0)
        }
        ConductorRequest::AdmitSubscriber { client, logon: message, address } => {
            (bytes, text) = (message, address.to_string());
            (9, client, 0, 0, 0)
        }
        ConductorRequest::Resume { client, session } => (3, client, session, 0, 0),
        ConductorRequest::Events { client, session, first, last } => (4, client, session, first, last),
        ConductorRequest::Instruments => (5, 0, 0, 0, 0),
        ConductorRequest::LogLines(lines) => {
            bytes = lines;
            (8, 0, 0, 0, 0)
        }
        ConductorRequest::SessionOpen { client, session, is_accepted } => (6, client, session, is_accepted.into(), 0),
        ConductorRequest::Closed { client, reason, unauthenticated } => {
            (bytes, text) =
                (unauthenticated.map_or_else(String::new, |address| address.to_string()).into(), reason.into());
            (7, client, 0, 0, 0)
        }
    };
    *last_request = LastRequest { bytes, text: CString::new(text.replace('\0', " ")).unwrap_or_default() };
    let (bytes, byte_count, text) = (last_request.bytes.as_ptr(), last_request.bytes.len(), last_request.text.as_ptr());
    unsafe { *request = RequestFields { kind, client, session, first, last, bytes, byte_count, text } };
    1
}

/// # Safety
/// `gateway` is live; `streams` is readable, and its Aeron objects stay open until the gateway requests new ones or has
/// ended.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_fix_connected(gateway: *const FixGateway, streams: *const Streams, silence_ns: i64) {
    unsafe { (*gateway).send_to_orders(OrderMessage::Connected { streams: SentStreams(*streams), silence_ns }) };
}

/// # Safety
/// `gateway` is live; `admission` is readable, and `message` points to `length` bytes.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_fix_log_on(
    gateway: *const FixGateway,
    client: u32,
    admission: *const AdmissionFields,
    message: *const u8,
    length: usize,
    correlation_id: u64,
) {
    let (gateway, admission, message) =
        unsafe { (&*gateway, (&*admission).into(), elements(message, length).to_vec()) };
    gateway.send_to_orders(OrderMessage::LogOn { client, admission, message, correlation_id });
}

/// # Safety
/// `gateway` is live; `admission` is readable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_fix_admit_subscriber(
    gateway: *const FixGateway,
    client: u32,
    admission: *const AdmissionFields,
) {
    let (gateway, admission) = unsafe { (&*gateway, (&*admission).into()) };
    gateway.send_to_market(MarketMessage::Admit { client, admission });
}

/// # Safety
/// `gateway` and `receiver` are live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_fix_books(gateway: *const FixGateway, receiver: *const ReceiverHandle) {
    unsafe { (*gateway).send_to_market(MarketMessage::Books(share(receiver))) };
}

/// # Safety
/// `gateway` is live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_fix_books_changed(gateway: *const FixGateway) {
    unsafe { &*gateway }.market_waker.wake().ok(); // on failure the loop polls soon anyway
}

/// # Safety
/// `gateway` is live; `reason` is a C string.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_fix_log_out(gateway: *const FixGateway, client: u32, reason: *const c_char) {
    let (gateway, reason) = unsafe { (&*gateway, CStr::from_ptr(reason).to_string_lossy()) };
    if MARKET_DATA_IDS.contains(&client) {
        gateway.send_to_market(MarketMessage::LogOut { client, reason: reason.into() });
    } else {
        gateway.send_to_orders(OrderMessage::LogOut { client, reason: reason.into() });
    }
}

/// # Safety
/// `gateway` is live; `reason` is a C string.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_fix_refuse(gateway: *const FixGateway, client: u32, reason: *const c_char) {
    let (gateway, reason) = unsafe { (&*gateway, CStr::from_ptr(reason).to_string_lossy()) };
    if MARKET_DATA_IDS.contains(&client) {
        gateway.send_to_market(MarketMessage::Refuse { client, reason: reason.into() });
    } else {
        gateway.send_to_orders(OrderMessage::Refuse { client, reason: reason.into() });
    }
}

/// # Safety
/// `gateway` is live; `rows` points to `count` rows and `commands` to `length` bytes, neither aligned.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_fix_events(
    gateway: *const FixGateway,
    client: u32,
    first_event: u64,
    rows: *const u8,
    count: usize,
    commands: *const u8,
    length: usize,
) {
    let row = |index: usize| {
        // SAFETY: `index` is below `count`, and any bytes are a valid row.
        unsafe { rows.cast::<EventRow>().add(index).read_unaligned() }
    };
    let (gateway, commands) = unsafe { (&*gateway, elements(commands, length).to_vec()) };
    let events = RecordedEvents::new(first_event, (0..count).map(row).collect(), commands);
    gateway.send_to_orders(OrderMessage::Events { client, events });
}

/// # Safety
/// `gateway` is live; `rows` points to `count` rows.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_fix_instruments(
    gateway: *const FixGateway,
    rows: *const InstrumentRow,
    count: usize,
) {
    let (gateway, rows) = unsafe { (&*gateway, elements(rows, count)) };
    gateway.send_to_orders(OrderMessage::Instruments(rows.iter().map(|row| (row.into(), row.phase.into())).collect()));
}

/// # Safety
/// `socket` is a connection, whose ownership passes to this call; `client`, `venue` and `symbol` are C strings;
/// `latencies_ns` has space for `latency_count`; `result` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_fix_load(
    socket: c_int,
    client: *const c_char,
    venue: *const c_char,
    symbol: *const c_char,
    window: u32,
    duration_ns: u64,
    latencies_ns: *mut u32,
    latency_count: usize,
    result: *mut LoadResult,
) -> c_int {
    guard(|| {
        let (socket, [client, venue, symbol], latencies_ns) = unsafe {
            let texts = [client, venue, symbol].map(|text| CStr::from_ptr(text).to_bytes());
            let latencies_ns = std::slice::from_raw_parts_mut(latencies_ns, latency_count);
            (TcpStream::from(OwnedFd::from_raw_fd(socket)), texts, latencies_ns)
        };
        let comp_ids = CompIds {
            version: b"FIX.4.4".as_slice().into(),
            sender: client.into(),
            target: venue.into(),
            ..CompIds::default()
        };
        let load = FixLoad { comp_ids, symbol, window: u64::from(window), duration: Duration::from_nanos(duration_ns) };
        let loaded = run(socket, &load, latencies_ns)?;
        unsafe { *result = loaded };
        Ok(0)
    })
}

/// Returns the label of the metric at `index`, or null after the last.
#[unsafe(no_mangle)]
pub extern "C" fn seriatim_fix_figure_label(index: usize) -> *const c_char {
    fix_io::timing::labels().get(index).map_or(std::ptr::null(), |label| label.as_ptr())
}
