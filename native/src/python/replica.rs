//! `seriatim._core.replica`: the sessions and the engine, to which replays, followers and a starting node apply blocks.

use super::buffer::{Buffer, Plain, bytes_of, row_bytes, rows_of};
use super::call::{ForkCheck, detached, lock};
use super::engine::class::{Rows, flag, level_rows};
use super::replica_state::State;
use super::services::{ServiceFields, service_table};
use super::settings::{SettingsFields, settings_fields};
use engine::rows::LiveOrderRow;
use pyo3::prelude::*;
use pyo3::types::PyByteArray;
use recorder::instrument_rows::RowWithMinimums;
use recorder::owners::{Owners, owners};
use recorder_io::access::{has_users, may_log_on};
use recorder_io::forked::{self, Job};
use recorder_io::shared_replica::{SharedReplica, closed};
use sequencer::log::block::split;
use sequencer::replica::Replica;
use sequencer::replica::snapshot::ClusterId;
use sequencer::session::names::SessionName;
use sequencer::session::tenants::ClientTag;
use sequencer::session::users::UserName;
use sequencer_io::error::Error;
use sequencer_io::replica::{apply_block, loaded_replica, new_replica};
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

/// A `NAMED_SESSION` row.
#[derive(Clone, Copy)]
#[repr(C)]
struct NamedSessionRow {
    session: u32,
    has_orders: u32,
    name: SessionName,
    tag: ClientTag,
}

// SAFETY: a `repr(C)` struct of integers without padding.
unsafe impl Plain for NamedSessionRow {}

/// An entry of [`Owners`].
#[derive(Clone, Copy)]
#[repr(C)]
struct OwnerRow {
    owner: UserName,
    user: UserName,
    label: SessionName,
}

// SAFETY: a `repr(C)` struct of byte arrays.
unsafe impl Plain for OwnerRow {}

#[pyclass(frozen, name = "Replica", module = "seriatim._core.replica")]
pub struct ReplicaHandle {
    pub shared: Arc<SharedReplica>,
    fork: ForkCheck,
}

impl ReplicaHandle {
    pub fn of(replica: Replica) -> Self {
        Self { shared: Arc::new(SharedReplica::new(replica)), fork: ForkCheck::new() }
    }

    fn slot(&self, py: Python<'_>) -> PyResult<&Mutex<Option<Box<Replica>>>> {
        self.fork.check(py, &self.shared.slot)
    }

    /// Starts a job that reads about this many orders or other entries.
    pub fn job(&self, entries: usize, write: impl Fn(&mut Vec<u8>)) -> Job {
        self.shared.job(entries, write)
    }

    /// Waits for a [`ReplicaHandle::job`] without the GIL, and without the lock.
    pub fn read_large<T: Send>(
        &self,
        py: Python<'_>,
        start: impl Fn(&Replica) -> (T, Job) + Sync,
    ) -> PyResult<(T, Vec<u8>)> {
        let replica = self.slot(py)?;
        let start = || Ok(start(lock(replica).as_deref().ok_or_else(closed)?));
        detached(py, || forked::read(start).map(|(value, mut parts)| (value, parts.remove(0))))
    }

    /// Returns the bytes that `write` makes of a table with about this many `entries`.
    fn read_table(
        &self,
        py: Python<'_>,
        entries: impl Fn(&Replica) -> usize + Sync,
        write: impl Fn(&Replica, &mut Vec<u8>) + Sync,
    ) -> PyResult<Vec<u8>> {
        Ok(self.read_large(py, |replica| ((), self.job(entries(replica), |out| write(replica, out))))?.1)
    }

    /// Runs `call` without the GIL.
    pub fn call<T: Send>(
        &self,
        py: Python<'_>,
        call: impl FnOnce(&mut Replica) -> Result<T, Error> + Send,
    ) -> PyResult<T> {
        let replica = self.slot(py)?;
        detached(py, || call(lock(replica).as_deref_mut().ok_or_else(closed)?))
    }

    /// Moves the replica out.
    pub fn take(&self, py: Python<'_>) -> PyResult<Box<Replica>> {
        let replica = self.slot(py)?;
        detached(py, || lock(replica).take().ok_or_else(closed))
    }

    pub fn read<T: Send>(&self, py: Python<'_>, read: impl FnOnce(&Replica) -> T + Send) -> PyResult<T> {
        self.call(py, |replica| Ok(read(replica)))
    }

    fn rows<'py, T: Plain + Send>(&self, py: Python<'py>, read: impl FnOnce(&Replica) -> Vec<T> + Send) -> Rows<'py> {
        Ok(row_bytes(py, &self.read(py, read)?))
    }
}

fn owner_entries(replica: &Replica) -> usize {
    replica.engine().owner_entries()
}

fn session_entries(replica: &Replica) -> usize {
    replica.sessions().count() as usize
}

pub fn last_event(replica: &Replica, session: u32) -> u64 {
    replica.sessions().get(session).map_or(0, |session| session.event_count)
}

#[pymethods]
impl ReplicaHandle {
    #[new]
    fn new(py: Python<'_>) -> PyResult<Self> {
        detached(py, || Ok(Self::of(new_replica())))
    }

    #[staticmethod]
    fn load(py: Python<'_>, snapshot: Buffer<'_, u8>, cluster_id: ClusterId) -> PyResult<Self> {
        let snapshot = &*snapshot;
        detached(py, || Ok(Self::of(loaded_replica(snapshot, &cluster_id)?)))
    }

    fn save(&self, py: Python<'_>, cluster_id: ClusterId) -> PyResult<Vec<u8>> {
        self.read(py, |replica| replica.save(&cluster_id))
    }

    fn settings(&self, py: Python<'_>) -> PyResult<SettingsFields> {
        self.read(py, |replica| {
            settings_fields(replica.settings(), replica.engine().removed_users().copied().collect())
        })
    }

    fn services(&self, py: Python<'_>) -> PyResult<(u64, Vec<ServiceFields>)> {
        self.read(py, |replica| (replica.position().seq, service_table(replica)))
    }

    fn services_seq(&self, py: Python<'_>) -> PyResult<u64> {
        self.read(py, Replica::services_seq)
    }

    fn has_reservations(&self, py: Python<'_>) -> PyResult<bool> {
        self.read(py, |replica| replica.services().has_reservations())
    }

    fn plan_generation(&self, py: Python<'_>, created_ns: i64, now_ns: i64) -> PyResult<Option<u32>> {
        self.call(py, |replica| Ok(replica.plan_generation(created_ns, now_ns)))
    }

    fn skip(&self, py: Python<'_>, seq: u64, crc: u32) -> PyResult<()> {
        self.call(py, |replica| {
            replica.skip(seq, crc);
            Ok(())
        })
    }

    fn apply(&self, py: Python<'_>, blocks: Buffer<'_, u8>) -> PyResult<i32> {
        let blocks = &*blocks;
        self.call(py, |replica| split(blocks).map(|block| apply_block(replica, block, |_, _| {})).sum())
    }

    fn state(&self, py: Python<'_>) -> PyResult<State> {
        self.read(py, |replica| State::from(replica))
    }

    fn has_users(&self, py: Python<'_>, checked_sessions: u32) -> PyResult<bool> {
        self.read(py, |replica| has_users(replica, checked_sessions))
    }

    fn may_log_on(
        &self,
        py: Python<'_>,
        user: UserName,
        session: u32,
        #[pyo3(from_py_with = flag)] is_gateway: bool,
    ) -> PyResult<Option<bool>> {
        self.read(py, |replica| {
            let owner = replica.sessions().get(session)?.owner;
            Some(may_log_on(user, is_gateway, owner))
        })
    }

    fn write_funds(&self, py: Python<'_>, owner: Option<UserName>) -> PyResult<Vec<u8>> {
        let entries = |replica: &Replica| if owner.is_none() { owner_entries(replica) } else { 1 };
        self.read_table(py, entries, |replica, out| replica.engine().write_funds(owner.as_ref(), out))
    }

    fn write_customers(
        &self,
        py: Python<'_>,
        name: Option<UserName>,
        generation: u32,
        revision: u64,
    ) -> PyResult<(u32, bool, Vec<u8>)> {
        let ((generation, is_whole), body) = self.read_large(py, |replica| {
            let engine = replica.engine();
            let changed = engine.customers_changed_after(revision).filter(|_| generation == replica.generation());
            let names = name.as_ref().map(|name| [name].into()).or_else(|| changed.map(Iterator::collect));
            let entries = names.as_ref().map_or(owner_entries(replica), BTreeSet::len);
            (
                (replica.generation(), names.is_none()),
                self.job(entries, |out| engine.write_customers(names.clone(), out)),
            )
        })?;
        Ok((generation, is_whole, body))
    }

    fn write_credentials(&self, py: Python<'_>) -> PyResult<Vec<u8>> {
        self.read_table(py, owner_entries, |replica, out| replica.engine().write_credentials(out))
    }

    fn write_owner(&self, py: Python<'_>, name: UserName) -> PyResult<(UserName, bool, u8, Vec<u8>)> {
        self.read(py, |replica| {
            let (engine, mut body) = (replica.engine(), Vec::new());
            let owner = engine.resolve_owner(name).unwrap_or(name);
            let is_known = engine.resolve_owner(name).is_ok() && engine.is_known_owner(&owner);
            engine.write_treasury_funds(owner, &mut body);
            (owner, is_known, engine.binding_status(&owner).map_or(0, |status| status as u8), body)
        })
    }

    fn owner_of(&self, py: Python<'_>, session: u32) -> PyResult<Option<UserName>> {
        self.read(py, |replica| {
            Some(replica.sessions().get(session).filter(|session| !session.expired)?.wallet_owner())
        })
    }

    fn owners(&self, py: Python<'_>) -> PyResult<Owners> {
        let bytes = self.read_table(py, session_entries, |replica, out| {
            owners(replica)
                .into_iter()
                .for_each(|(owner, (user, label))| out.extend(bytes_of(&OwnerRow { owner, user, label })));
        })?;
        Ok(rows_of(&bytes).into_iter().map(|OwnerRow { owner, user, label }| (owner, (user, label))).collect())
    }

    fn is_disabled(&self, py: Python<'_>, user: UserName) -> PyResult<bool> {
        self.read(py, |replica| replica.engine().user_status(&user).is_disabled())
    }

    fn named_sessions<'py>(&self, py: Python<'py>, user: UserName) -> Rows<'py> {
        let rows = self.read_table(py, session_entries, |replica, out| {
            for (id, session) in replica.sessions().iter().filter(|(_, session)| session.owner == user) {
                let Some(&name) = session.name.as_deref() else { continue };
                let has_orders = replica.engine().has_orders(id).into();
                out.extend(bytes_of(&NamedSessionRow { session: id, has_orders, name, tag: session.tag }));
            }
        })?;
        Ok(row_bytes(py, &rows))
    }

    fn last_event(&self, py: Python<'_>, session: u32) -> PyResult<u64> {
        self.read(py, |replica| last_event(replica, session))
    }

    fn orders<'py>(&self, py: Python<'py>, session: u32) -> PyResult<(Bound<'py, PyByteArray>, u64)> {
        let (rows, last_event) = self.read(py, |replica| {
            (
                Vec::from_iter(replica.engine().live_orders_of(session).map(LiveOrderRow::from)),
                last_event(replica, session),
            )
        })?;
        Ok((row_bytes(py, &rows), last_event))
    }

    fn instruments<'py>(&self, py: Python<'py>) -> Rows<'py> {
        self.rows(py, |replica| RowWithMinimums::all(replica.engine()))
    }

    fn levels<'py>(&self, py: Python<'py>, instrument: u32, side: u8, depth: usize) -> Rows<'py> {
        self.rows(py, |replica| level_rows(replica.engine(), instrument, side, depth))
    }

    fn close(&self, py: Python<'_>) {
        if let Ok(replica) = self.slot(py) {
            py.detach(|| *lock(replica) = None);
        }
    }
}

#[pymodule(submodule)]
pub mod replica {
    #[pymodule_export]
    use super::{ReplicaHandle, State};
}
