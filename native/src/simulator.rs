//! C ABI of the simulator: whole runs, and simulated venues whose clients the caller drives.

use crate::engine::orders::{LiveOrderRow, write_orders};
use crate::error::guard;
use crate::sequencer::replica::State;
use engine::rows::EventRow;
use messages::durability::Durability;
use sequencer::client::{Logon, SessionError};
use sequencer::ingress::claim_fields::ClaimFields;
use sequencer::session::gateway_numbers::GatewayNumbers;
use sequencer_io::error::{Code, Error};
use simulator::faults::{FAULTS, Faults};
use simulator::report::{COUNT_NAMES, RunReport, count_names};
use simulator::run::Run;
use simulator::world::{SESSION_EXPIRY_NS, World, WorldConfig};
use std::ffi::{CString, c_char, c_int};
use std::ptr;
use std::sync::OnceLock;

/// Driven clients get a node's default: sessions are kept for seven days.
const LED_SESSION_EXPIRY_NS: i64 = 7 * 24 * 3_600 * 1_000_000_000;

/// Parameters of a simulation: `seriatim_simulation_t`.
#[derive(Clone, Copy)]
#[repr(C)]
pub struct SimulationFields {
    seed: u64,
    steps: u64,
    faults: u32,
    clients: u32,
    durability: u8,
    nodes: u8,
}

/// The result of a simulation: `seriatim_simulation_result_t`.
#[repr(C)]
pub struct SimulationResult {
    steps: u64,
    trace: u64,
    counts: [u64; 128],
    violation: [c_char; 512],
}

/// The state of a client: `seriatim_world_client_t`.
#[repr(C)]
pub struct ClientFields {
    next_number: u64,
    answered: u64,
    window: u64,
    instance: u64,
    next_in: u64,
    counts_from: u64,
    session: u32,
    epoch: u32,
}

const _: () = assert!(COUNT_NAMES.len() <= 128);

impl SimulationFields {
    fn config(&self) -> Result<WorldConfig, Error> {
        let durability = match (self.durability, self.nodes) {
            (1, 1) => Durability::Relaxed,
            (2, 1) => Durability::Fsync,
            (3, 3 | 5) => Durability::Quorum,
            (durability, nodes) => {
                let message = format!("durability {durability} is not simulated on {nodes} nodes");
                return Err(Error::new(Code::InvalidArgument, message));
            }
        };
        let (nodes, clients) = (usize::from(self.nodes), self.clients as usize);
        let faults = Faults(self.faults & Faults::all(nodes).0);
        Ok(WorldConfig { seed: self.seed, nodes, durability, session_expiry_ns: SESSION_EXPIRY_NS, clients, faults })
    }
}

impl SimulationResult {
    fn put(&mut self, report: &RunReport, violation: Option<&str>) -> c_int {
        self.steps = report.steps;
        self.trace = report.trace;
        self.counts[..COUNT_NAMES.len()].copy_from_slice(report.counts());
        let text = violation.unwrap_or_default().as_bytes();
        let length = text.len().min(self.violation.len() - 1);
        self.violation.fill(0);
        self.violation.iter_mut().zip(&text[..length]).for_each(|(to, from)| *to = *from as c_char);
        c_int::from(violation.is_some())
    }
}

/// The name of fault `index`, or null after the last.
#[unsafe(no_mangle)]
pub extern "C" fn seriatim_simulation_fault(index: usize) -> *const c_char {
    static NAMES: OnceLock<Vec<CString>> = OnceLock::new();
    name_at(NAMES.get_or_init(|| FAULTS.iter().map(|fault| c_string(fault.name())).collect()), index)
}

/// The faults of a world with this number of nodes, as a mask of their indexes.
#[unsafe(no_mangle)]
pub extern "C" fn seriatim_simulation_faults(nodes: usize) -> u32 {
    Faults::all(nodes).0
}

/// The name of count `index` of a world with this number of nodes, or null after the last.
#[unsafe(no_mangle)]
pub extern "C" fn seriatim_simulation_count(nodes: usize, index: usize) -> *const c_char {
    static NAMES: OnceLock<Vec<CString>> = OnceLock::new();
    let names = NAMES.get_or_init(|| COUNT_NAMES.iter().map(|name| c_string(name)).collect());
    name_at(&names[..count_names(nodes).len()], index)
}

fn c_string(name: &str) -> CString {
    CString::new(name).expect("names hold no zero byte")
}

fn name_at(names: &[CString], index: usize) -> *const c_char {
    names.get(index).map_or(ptr::null(), |name| name.as_ptr())
}

/// # Safety
/// `fields` is readable, `run` writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_run_new(fields: *const SimulationFields, run: *mut *mut Run) -> c_int {
    guard(|| {
        let (fields, run) = unsafe { (&*fields, &mut *run) };
        *run = Box::into_raw(Box::new(Run::new(fields.config()?, fields.steps)));
        Ok(0)
    })
}

/// # Safety
/// `run` came from [`seriatim_run_new`] and is not used again.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_run_free(run: *mut Run) {
    if !run.is_null() {
        drop(unsafe { Box::from_raw(run) });
    }
}

/// # Safety
/// `run` is live, `result` writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_run_advance(run: *mut Run, steps: u64, result: *mut SimulationResult) -> c_int {
    guard(|| {
        let (run, result) = unsafe { (&mut *run, &mut *result) };
        let ended = run.advance(steps);
        if ended {
            let (report, violation) = run.outcome();
            result.put(&report, violation.as_ref().map(|violation| violation.what.as_str()));
        }
        Ok(c_int::from(ended))
    })
}

/// # Safety
/// `fields` is readable, `world` writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_world_new(fields: *const SimulationFields, world: *mut *mut World) -> c_int {
    guard(|| {
        let (fields, world) = unsafe { (&*fields, &mut *world) };
        let config = WorldConfig { session_expiry_ns: LED_SESSION_EXPIRY_NS, ..fields.config()? };
        *world = Box::into_raw(Box::new(World::new(config)));
        Ok(0)
    })
}

/// # Safety
/// `world` came from [`seriatim_world_new`] and is not used again.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_world_free(world: *mut World) {
    if !world.is_null() {
        drop(unsafe { Box::from_raw(world) });
    }
}

/// # Safety
/// `world` is live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_world_step(world: *mut World, steps: u64, with_faults: bool) -> c_int {
    guard(|| {
        let world = unsafe { &mut *world };
        for _ in 0..steps {
            if world.violation().is_some() {
                break;
            }
            if with_faults { world.step() } else { world.step_without_faults() }
        }
        Ok(c_int::from(world.violation().is_some()))
    })
}

/// # Safety
/// `world` is live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_world_act(world: *mut World, act: u8) -> c_int {
    guard(|| {
        let world = unsafe { &mut *world };
        match act {
            1 => world.crash(),
            2 => world.restart(),
            3 => world.clear_faults(),
            4 => world.check_end(),
            other => return Err(Error::new(Code::InvalidArgument, format!("unknown action {other}"))),
        }
        Ok(c_int::from(world.violation().is_some()))
    })
}

/// # Safety
/// `world` is live; `result` and `state` are writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_world_look(
    world: *const World,
    result: *mut SimulationResult,
    state: *mut State,
    now_ns: *mut i64,
) -> c_int {
    guard(|| {
        let (world, result) = unsafe { (&*world, &mut *result) };
        result.put(world.report(), world.violation());
        unsafe { (*state, *now_ns) = (State::of(world.committed(), world.log_position()), world.now_ns()) };
        Ok(c_int::from(world.is_settled()))
    })
}

/// # Safety
/// `world` is live; `claim` holds `length` bytes.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_world_add_client(world: *mut World, claim: *const u8, length: usize) -> c_int {
    guard(|| {
        let (world, claim) = unsafe { (&mut *world, std::slice::from_raw_parts(claim, length)) };
        let no_claim = || Error::new(Code::InvalidArgument, "no message of the schema's Claim");
        Ok(world.add_client(ClaimFields::read(claim).ok_or_else(no_claim)?) as c_int)
    })
}

/// # Safety
/// `world` is live, `client` is one of its clients; `body` holds `length` bytes; `number` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_world_send(
    world: *mut World,
    client: usize,
    body: *const u8,
    length: usize,
    number: *mut u64,
) -> c_int {
    guard(|| {
        let (world, body) = unsafe { (&mut *world, std::slice::from_raw_parts(body, length)) };
        let Some(given) = world.send(client, body) else { return Ok(0) };
        unsafe { *number = given };
        Ok(1)
    })
}

/// # Safety
/// `world` is live, `client` is one of its clients; `rows` has space for `capacity`; `count` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_world_poll(
    world: *mut World,
    client: usize,
    rows: *mut EventRow,
    capacity: usize,
    count: *mut usize,
) -> c_int {
    guard(|| {
        let (world, rows) = unsafe { (&mut *world, std::slice::from_raw_parts_mut(rows, capacity)) };
        let events = world.client(client).take_events(capacity);
        rows[..events.len()].copy_from_slice(&events);
        unsafe { *count = events.len() };
        if !events.is_empty() {
            return Ok(0); // an error is reported after the events that preceded it
        }
        Ok(match world.client(client).take_error() {
            None => 0,
            Some(SessionError::Lost { .. }) => 1,
            Some(_) => 2,
        })
    })
}

/// # Safety
/// `world` is live, `client` is one of its clients.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_world_query(world: *mut World, client: usize, number: u64) -> c_int {
    guard(|| Ok(c_int::from(unsafe { &mut *world }.client(client).query(number))))
}

/// # Safety
/// `world` is live, `client` is one of its clients.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_world_connect(world: *mut World, client: usize, connected: bool) -> c_int {
    guard(|| {
        let world = unsafe { &mut *world };
        if connected {
            world.client(client).reopen()
        } else {
            world.close_client(client)
        }
        Ok(0)
    })
}

/// # Safety
/// `world` is live, `client` is one of its clients; `fields` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_world_client(world: *mut World, client: usize, fields: *mut ClientFields) -> c_int {
    guard(|| {
        let client = unsafe { &mut *world }.client(client);
        let (next_number, answered) = client.numbers();
        let instance = client.instance();
        let Logon { session, epoch, window, numbers, .. } = client.logon().unwrap_or_default();
        let GatewayNumbers { next_in, counts_from } = numbers;
        let found = ClientFields { next_number, answered, window, instance, next_in, counts_from, session, epoch };
        unsafe { *fields = found };
        Ok(c_int::from(client.is_settled()))
    })
}

/// # Safety
/// `world` is live, `client` is one of its clients; `orders` has space for `capacity`; `count` and `last_event` are
/// writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_world_orders(
    world: *mut World,
    client: usize,
    orders: *mut LiveOrderRow,
    capacity: usize,
    count: *mut usize,
    last_event: *mut u64,
) -> c_int {
    guard(|| {
        let (world, orders) = unsafe { (&mut *world, std::slice::from_raw_parts_mut(orders, capacity)) };
        let Some((session, values)) = world.traded_values(client) else { return Ok(0) };
        let (found, told) = write_orders(world.committed(), session, orders);
        for order in orders.iter_mut().filter(|order| order.filled > 0) {
            order.average_price = values.get(&order.order_id).copied().unwrap_or(0) as f64 / order.filled as f64;
        }
        unsafe { (*count, *last_event) = (found, told) };
        Ok(1)
    })
}
