//! The settings of an engine or a replica, for `seriatim.engine.settings` and `seriatim.sequencer.settings`.

use super::fields::{keywords, name_text, parse, terms_fields};
use crate::python::buffer::Buffer;
use crate::python::replica::ReplicaHandle;
use engine::settings::{InstrumentSettings, OwnerSettings, Settings, UserSettings};
use engine::{Engine, ListingStatus};
use pyo3::prelude::*;
use pyo3::types::PyDict;
use sequencer::replica::Replica;
use sequencer::replica::snapshot::cluster_of;
use sequencer::session::names::SessionName;
use sequencer::session::table::{Session, Sessions};

pub(super) type Keywords<'py> = PyResult<Bound<'py, PyDict>>;

/// The fields of a `LiveOrders`.
type TotalsFields = (u32, u32, u32, u32, i64, i64);

/// The sessions of a replica.
#[derive(IntoPyObject)]
pub struct SessionTable {
    listed: Vec<ListedSession>,
    /// The first and last id of each run of expired sessions.
    expired: Vec<(u32, u32)>,
    /// The subscriber and the source of each drop copy.
    copies: Vec<(u32, u32)>,
}

#[derive(IntoPyObject)]
struct ListedSession {
    id: u32,
    user: String,
    roles: u8,
    logged_on: bool,
    over: bool,
    last_event: u64,
    name: String,
    tenant: String,
}

impl SessionTable {
    fn of(sessions: &Sessions) -> Self {
        let text = |name: &SessionName| String::from_utf8_lossy(name).trim_end_matches('\0').to_owned();
        let listed = |(id, session): (u32, &Session)| ListedSession {
            id,
            user: name_text(&session.owner),
            roles: session.roles.0,
            logged_on: session.open,
            over: session.expired,
            last_event: session.event_count,
            name: session.name.as_deref().map(text).unwrap_or_default(),
            tenant: session.tenant.as_ref().map(|tenant| text(&tenant.label)).unwrap_or_default(),
        };
        Self {
            listed: sessions.iter().map(listed).collect(),
            expired: sessions.expired_ids().collect(),
            copies: sessions.copies().iter().collect(),
        }
    }
}

#[pyfunction]
pub fn snapshot_settings<'py>(py: Python<'py>, snapshot: Buffer<'_, u8>) -> Keywords<'py> {
    settings_keywords(py, &parse(py, &snapshot, |snapshot| Ok(Engine::load(snapshot)?.settings()))?)
}

#[pyfunction]
pub fn snapshot_order_totals(py: Python<'_>, snapshot: Buffer<'_, u8>) -> PyResult<Vec<TotalsFields>> {
    parse(py, &snapshot, |snapshot| Ok(totals_fields(&Engine::load(snapshot)?)))
}

/// Reads everything under one lock, because another thread may advance the replica.
#[pyfunction]
pub fn replica_settings<'py>(py: Python<'py>, replica: &ReplicaHandle) -> Keywords<'py> {
    let (position, sessions, settings, totals, funds, names) = replica.read(py, |replica| {
        let (engine, mut funds) = (replica.engine(), Vec::new());
        engine.write_funds(None, &mut funds);
        let names = engine.account_names().map(|(owner, name, number)| (name_text(&owner), name.0, number));
        let sessions = SessionTable::of(replica.sessions());
        (replica.position(), sessions, engine.settings(), totals_fields(engine), funds, Vec::from_iter(names))
    })?;
    Ok(keywords! { py;
        seq: position.seq,
        time_ns: position.time_ns,
        sessions: sessions,
        engine: settings_keywords(py, &settings)?,
        live_orders: totals,
        funds: funds,
        account_names: names,
    })
}

#[pyfunction]
pub fn replica_sessions(py: Python<'_>, replica: &ReplicaHandle) -> PyResult<SessionTable> {
    replica.read(py, |replica| SessionTable::of(replica.sessions()))
}

#[pyfunction]
pub fn engine_snapshot(py: Python<'_>, replica: &ReplicaHandle) -> PyResult<Vec<u8>> {
    replica.read(py, |replica| replica.engine().snapshot())
}

#[pyfunction]
pub fn snapshot_sessions(py: Python<'_>, snapshot: Buffer<'_, u8>) -> PyResult<SessionTable> {
    parse(py, &snapshot, |snapshot| Ok(SessionTable::of(Replica::load(snapshot, &cluster_of(snapshot)?)?.sessions())))
}

fn totals_fields(engine: &Engine) -> Vec<TotalsFields> {
    let totals = engine.order_totals().into_iter();
    totals.map(|((session, account, id), it)| (session, account, id, it.orders, it.open_buys, it.open_sells)).collect()
}

pub(super) fn settings_keywords<'py>(py: Python<'py>, settings: &Settings) -> Keywords<'py> {
    let assigned =
        settings.assigned.iter().map(|&(user, kind, first, last)| (name_text(&user), kind as u8, first, last));
    let calendars = settings.calendars.iter().map(|(name, zone, phases)| {
        let phases = phases.iter().map(|it| (it.date, it.weekday, it.second, it.phase as u8));
        (name_text(name), name_text(zone), Vec::from_iter(phases))
    });
    let retired = settings.instruments.iter().filter_map(|it| match it.status {
        ListingStatus::Listed => None,
        ListingStatus::Delisted => Some((it.terms.id, None)),
        ListingStatus::Amended { successor } => Some((it.terms.id, Some(successor))),
    });
    Ok(keywords! { py;
        time_ns: settings.time_ns,
        logic_version: settings.logic_version,
        orders_max: settings.orders_max,
        instruments: settings.instruments.iter().map(|it| instrument_keywords(py, it)).collect::<PyResult<Vec<_>>>()?,
        owners: settings.owners.iter().map(|it| owner_keywords(py, it)).collect::<PyResult<Vec<_>>>()?,
        assigned: Vec::from_iter(assigned),
        users: settings.users.iter().map(|it| user_keywords(py, it)).collect::<PyResult<Vec<_>>>()?,
        calendars: Vec::from_iter(calendars),
        retired: Vec::from_iter(retired),
    })
}

fn instrument_keywords<'py>(py: Python<'py>, settings: &InstrumentSettings) -> Keywords<'py> {
    let InstrumentSettings { rules, minimums, .. } = settings;
    let rules = keywords! { py;
        instrument: rules.instrument,
        band_low: rules.band_low.get(),
        band_high: rules.band_high.get(),
        collar: rules.collar.get(),
        reference_price: rules.reference_price.get(),
        order_quantity_max: rules.order_quantity_max.get(),
        order_value_max: rules.order_value_max.get(),
        order_quantity_min: minimums.quantity.get(),
        order_value_min: minimums.value.get(),
    };
    Ok(keywords! { py;
        terms: terms_fields(&settings.terms),
        phase: settings.phase as u8,
        last_price: settings.last_price,
        rules: rules,
        schedule: Vec::from_iter(settings.schedule.iter().map(|it| (it.time_ns, it.interval_ns, it.phase as u8))),
        under_halt: settings.under_halt.map(|phase| phase as u8),
        calendar: name_text(&settings.calendar.unwrap_or_default()),
    })
}

fn owner_keywords<'py>(py: Python<'py>, owner: &OwnerSettings) -> Keywords<'py> {
    let limits = keywords! { py;
        order_quantity_max: owner.limits.order_quantity_max.get(),
        order_value_max: owner.limits.order_value_max.get(),
        position_max: owner.limits.position_max.get(),
        rate_interval_ns: owner.limits.rate_interval_ns,
        messages_max: owner.limits.messages_max,
        open_orders_max: owner.limits.open_orders_max,
    };
    Ok(keywords! { py;
        scope: owner.limits.scope as u8,
        id: owner.limits.id,
        limits: limits,
        cancel_on: owner.limits.cancel_on.0,
        killed: owner.killed,
        own_cancel_on: owner.own_cancel_on.0,
        open_orders: owner.open_orders,
        messages: owner.messages,
        window_start_ns: owner.window_start_ns,
        holdings: &owner.holdings,
        user: name_text(&owner.user),
        own_grace_ns: owner.own_grace_ns,
        grace_until_ns: owner.grace_until_ns,
    })
}

fn user_keywords<'py>(py: Python<'py>, user: &UserSettings) -> Keywords<'py> {
    Ok(keywords! { py;
        name: name_text(&user.name),
        listed: user.status.listed,
        removed: user.status.removed,
        disabled: user.status.disabled,
        killed: user.status.killed,
        tenant_of: user.tenant_of.map(|name| name_text(&name)),
        sessions: pyo3::types::PyTuple::new(py, &user.sessions)?,
    })
}
