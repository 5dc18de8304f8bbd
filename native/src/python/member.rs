//! `seriatim._core.member`. One thread runs a cluster member, another checkpoints and reads its reports, and any thread
//! may stop it.

use super::blocks::log_end;
use super::call::{Shared, detached, lock};
use super::journal::{WalHandle, file_call};
use super::node::{NoticeFields, notices};
use super::node_config::{NodeConfig, NodeParts};
use super::replica::ReplicaHandle;
use super::replica_state::State;
use super::settings::SettingsFields;
use cluster::config::{ClusterConfig, ClusterId, EpochConfig, MemberId};
use cluster::consensus::StoredLog;
use cluster::request::Request;
use cluster::wire::Status;
use cluster_io::agent::{Agent, ExitReason, now};
use cluster_io::control::{Control, NewUsers};
use cluster_io::error::{damage_error, wal_error};
use cluster_io::peers::{AeronPeers, Credentials, PeersConfig};
use cluster_io::prober::Prober;
use journal::membership::Membership;
use journal::rebuild::{LostBlocks, salvageable_blocks};
use journal::recovery::recover;
use journal_io::{RetainedBlocks, WalFiles};
use pyo3::prelude::*;
use pyo3::pybacked::PyBackedBytes;
use sequencer::ingress::credentials::CredentialRules;
use sequencer::log::end::LogEnd;
use sequencer::node::addresses::MemberAddresses;
use sequencer::replica::Replica;
use sequencer::replica::settings::SettingChanges;
use sequencer_io::error::Error;
use std::mem::{ManuallyDrop, take};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

/// A member's configuration, from a dict, in addition to that of its node.
#[derive(FromPyObject)]
#[pyo3(from_item_all)]
struct MemberConfig {
    cluster: ClusterId,
    id: MemberId,
    /// Id and `host:port` of each member, this one included.
    members: Vec<(MemberId, String)>,
    /// The voters and the learners with which the journal was created.
    first_membership: (Vec<u16>, Vec<u16>),
    ca_pem: Vec<u8>,
    certificate_pem: Vec<u8>,
    key_pem: Vec<u8>,
    /// The end of the segments.
    #[pyo3(from_py_with = log_end)]
    checkpointed: LogEnd,
    lost_blocks: super::journal::LostFields,
    /// The damaged write-ahead logs that may hold some of those blocks.
    damaged_logs: Vec<std::ffi::OsString>,
    election_timeout_ns: i64,
    stall_timeout_ns: i64,
    /// Memory for recent blocks.
    retained_bytes: usize,
    /// A digest of the settings that must be equal on all members.
    settings_digest: u64,
    /// The CPU core for the member's thread.
    core: Option<usize>,
}

/// The progress of a member, or of a peer as last reported. Converted to a Python dict.
#[derive(IntoPyObject)]
struct MemberStatus {
    id: u64,
    term: u64,
    leader: u64,
    last_index: u64,
    commit: u64,
    checkpointed: u64,
    seq: u64,
    state_hash: u64,
    role: u8,
    healthy: bool,
    connected: bool,
    logic_version_max: u32,
    settings_digest: u64,
}

impl MemberStatus {
    fn of(id: u64, status: Status, connected: bool) -> Self {
        let Status { term, leader, last_index, commit, checkpointed, seq, state_hash, logic_version_max, .. } = status;
        let (role, healthy) = (status.role.into(), status.is_healthy && !status.is_impaired);
        Self {
            id,
            term,
            leader,
            last_index,
            commit,
            checkpointed,
            seq,
            state_hash,
            role,
            healthy,
            connected,
            logic_version_max,
            settings_digest: status.settings_digest,
        }
    }
}

/// The progress of a member and its peers. Converted to a Python dict.
#[derive(IntoPyObject)]
struct Progress {
    own: MemberStatus,
    peers: Vec<MemberStatus>,
    wal_used_percent: u64,
    rejected: u64,
    unsent: u64,
    transfers: u64,
    serving: bool,
    logic_version: u32,
    voters: Vec<MemberId>,
    learners: Vec<MemberId>,
    last_id: u16,
    membership_version: (u64, u32),
    membership_committed: bool,
    problem: Option<String>,
    lost_index: u64,
    settings_revision: u64,
    enforced_revision: u64,
}

/// The arguments of [`CredentialRules::from_bytes`].
type RuleFields = (PyBackedBytes, PyBackedBytes, PyBackedBytes);

/// A line for the member's log: warning flag, text, detail, term and leader.
type EventFields = (bool, &'static str, String, u64, MemberId);

/// The reason for which a request was refused, and whether it is temporary; `None` if it was accepted.
type RefusalFields = Option<(String, bool)>;

struct Member {
    control: Control,
    files: WalFiles,
    core: Option<usize>,
    agent: Mutex<Agent>,
}

impl Member {
    fn into_replica(self) -> Option<Replica> {
        self.agent.into_inner().unwrap_or_else(PoisonError::into_inner).member.into_replica()
    }
}

/// A cluster member. Only `close` frees it: the garbage collector could run after the Aeron client is closed.
#[pyclass(frozen, name = "Member", module = "seriatim._core.member")]
pub struct MemberHandle(ManuallyDrop<Shared<Member>>);

impl MemberHandle {
    fn call<T: Send>(&self, py: Python<'_>, call: impl FnOnce(&Member) -> Result<T, Error> + Send) -> PyResult<T> {
        let member = self.0.get(py)?;
        detached(py, || call(&member))
    }

    fn request(&self, py: Python<'_>, request: Request) -> PyResult<RefusalFields> {
        let refusal = self.call(py, |member| Ok(member.control.request(request).err()))?;
        Ok(refusal.map(|refusal| (refusal.to_string(), refusal.is_temporary())))
    }
}

#[pymethods]
impl MemberHandle {
    #[new]
    fn new(
        py: Python<'_>,
        node_config: NodeConfig,
        config: MemberConfig,
        wal: &WalHandle,
        replica: &ReplicaHandle,
    ) -> PyResult<Self> {
        let (retained, replica) = (Arc::clone(&wal.retained), replica.take(py)?);
        detached(py, || Ok(Self(ManuallyDrop::new(Shared::new(build(&node_config, config, retained, *replica)?)))))
    }

    fn run(&self, py: Python<'_>) -> PyResult<u64> {
        self.call(py, |member| match lock(&member.agent).run(&member.files, &member.control, member.core)? {
            ExitReason::Stopped => Ok(0),
            ExitReason::Behind(index) => Ok(index),
        })
    }

    fn stop(&self, py: Python<'_>) -> PyResult<()> {
        self.0.get(py).map(|member| member.control.stop())
    }

    fn suspect(&self, py: Python<'_>, member_id: MemberId, silence_ns: i64) -> PyResult<()> {
        self.0.get(py).map(|member| member.control.suspect(member_id, silence_ns))
    }

    fn checkpointed(&self, py: Python<'_>, index: u64) -> PyResult<()> {
        self.0.get(py).map(|member| member.control.checkpointed(index))
    }

    fn set_blocked(&self, py: Python<'_>, is_blocked: bool) -> PyResult<()> {
        self.0.get(py).map(|member| member.control.disk.is_checkpoint_blocked.store(is_blocked, Ordering::Relaxed))
    }

    fn set_members(&self, py: Python<'_>, members: Vec<(MemberId, String)>) -> PyResult<()> {
        self.0.get(py).map(|member| member.control.set_endpoints(members))
    }

    fn advertise(&self, py: Python<'_>, members: Vec<(MemberId, String, String, String, String)>) -> PyResult<()> {
        let members = members.into_iter().map(|(member, ingress, recorder, market_channel, market_requests)| {
            MemberAddresses { member, ingress, recorder, market_channel, market_requests }
        });
        self.0.get(py).map(|member| member.control.advertise(members.collect()))
    }

    fn replace_users(
        &self,
        py: Python<'_>,
        config: NodeConfig,
        rules: RuleFields,
        digest: u64,
        revision: u64,
        timeout_ms: u64,
    ) -> PyResult<()> {
        let timeout = Duration::from_millis(timeout_ms);
        let (revoked, pinned, allowed) = rules;
        let rules = CredentialRules::from_bytes(&revoked, &pinned, &allowed);
        let session_expiry_ns = config.session_expiry_ns;
        self.call(py, |member| {
            let key_limits = config.key_limits()?;
            config.user_list().map(|list| {
                member
                    .control
                    .replace_users(NewUsers { list, session_expiry_ns, key_limits, rules, digest, revision }, timeout)
            })
        })
    }

    fn take_setting_changes(&self, py: Python<'_>) -> PyResult<SettingsFields> {
        self.call(py, |member| {
            let mut progress = member.control.progress();
            Ok((progress.settings.revision, take(&mut progress.setting_changes), progress.removed_users.clone()))
        })
    }

    fn propose(&self, py: Python<'_>, revision: u64, changes: SettingChanges) -> PyResult<()> {
        self.0.get(py).map(|member| member.control.propose(revision, changes))
    }

    fn replace_credentials(
        &self,
        py: Python<'_>,
        cluster_id: ClusterId,
        member_id: MemberId,
        pems: [Vec<u8>; 3],
    ) -> PyResult<()> {
        self.call(py, |member| {
            member.control.credentials.send(Credentials::of_member(cluster_id, member_id, pems)?, Duration::ZERO);
            Ok(())
        })
    }

    fn transfer(&self, py: Python<'_>, member_id: MemberId) -> PyResult<RefusalFields> {
        self.request(py, Request::Transfer(member_id))
    }

    fn add(&self, py: Python<'_>, member_id: MemberId) -> PyResult<RefusalFields> {
        self.request(py, Request::Add(member_id))
    }

    fn remove(&self, py: Python<'_>, member_id: MemberId) -> PyResult<RefusalFields> {
        self.request(py, Request::Remove(member_id))
    }

    fn upgrade(&self, py: Python<'_>) -> PyResult<RefusalFields> {
        self.request(py, Request::Upgrade)
    }

    fn progress(&self, py: Python<'_>) -> PyResult<Progress> {
        self.call(py, |member| {
            let progress = member.control.progress();
            let peers = progress.peers.iter().map(|peer| MemberStatus::of(peer.id, peer.status, peer.is_connected));
            let Membership { version, voters, learners, last_id } = progress.status.membership;
            Ok(Progress {
                own: MemberStatus::of(0, progress.status, true),
                peers: peers.collect(),
                wal_used_percent: progress.wal_used_percent,
                rejected: progress.counts.rejected,
                unsent: progress.counts.unsent,
                transfers: progress.counts.transfers,
                serving: progress.is_serving,
                logic_version: progress.logic_version,
                voters: voters.iter().collect(),
                learners: learners.iter().collect(),
                last_id,
                settings_revision: progress.settings.revision,
                enforced_revision: progress.enforced_revision,
                membership_version: (version.term, version.number),
                membership_committed: progress.is_membership_committed,
                problem: progress.problem.map(|problem| problem.to_string()),
                lost_index: if progress.status.is_impaired { progress.status.lost.index } else { 0 },
            })
        })
    }

    fn prober(&self, py: Python<'_>) -> PyResult<ProberHandle> {
        self.0.get(py).map(|member| ProberHandle(member.control.prober.clone()))
    }

    fn await_event(&self, py: Python<'_>, timeout_ms: u64) -> PyResult<()> {
        self.call(py, |member| {
            member.control.await_event(Duration::from_millis(timeout_ms));
            Ok(())
        })
    }

    fn take_events(&self, py: Python<'_>) -> PyResult<Vec<EventFields>> {
        self.call(py, |member| {
            let events = std::iter::from_fn(|| member.control.take_event());
            Ok(events.map(|event| (event.is_warning, event.text, event.detail, event.term, event.leader)).collect())
        })
    }

    fn take_notices(&self, py: Python<'_>) -> PyResult<Vec<NoticeFields>> {
        self.0.get(py).map(|member| notices(|| member.control.notices.take()))
    }

    fn state(&self, py: Python<'_>) -> PyResult<State> {
        self.call(py, |member| {
            let member = &lock(&member.agent).member;
            Ok(member.replica().map(|replica| State::of(replica, member.executed())).unwrap_or_default())
        })
    }

    fn close(&self, py: Python<'_>) -> PyResult<Option<ReplicaHandle>> {
        let member = self.0.close(py);
        detached(py, || Ok(member.and_then(Member::into_replica).map(ReplicaHandle::of)))
    }
}

#[pyclass(frozen, name = "Prober", module = "seriatim._core.member")]
pub struct ProberHandle(Prober);

#[pymethods]
impl ProberHandle {
    #[new]
    fn new() -> Self {
        Self(Prober::default())
    }

    fn probe(&self, py: Python<'_>, socket: i32, peer: MemberId, interval_ms: i32) -> PyResult<Option<i32>> {
        file_call(py, || self.0.probe(socket, peer, interval_ms))
    }
}

fn build(
    node_config: &NodeConfig,
    config: MemberConfig,
    retained: Arc<RetainedBlocks>,
    mut replica: Replica,
) -> Result<Member, Error> {
    let MemberConfig { cluster, id, checkpointed, ca_pem, certificate_pem, key_pem, core, .. } = config;
    let MemberConfig { election_timeout_ns, stall_timeout_ns, retained_bytes, settings_digest, .. } = config;
    let files = WalFiles::open(&node_config.journal).map_err(wal_error)?;
    let file = files.read_all().map_err(wal_error)?;
    let (wal, (term, index, durable_index)) =
        (recover(&file, checkpointed.index).map_err(damage_error)?, config.lost_blocks);
    let damaged_logs = config.damaged_logs.iter().flat_map(std::fs::read);
    let salvaged = &Vec::from_iter(damaged_logs.flat_map(|file| salvageable_blocks(&file, checkpointed.index)));
    let stored =
        StoredLog { checkpointed, file: &file, wal, lost: LostBlocks { term, index, durable_index }, salvaged };

    let peer_ids = config.members.iter().map(|&(id, _)| id).filter(|peer| *peer != id).collect();
    let (voters, learners) = config.first_membership;
    let [voters, learners] = [voters, learners].map(|ids| ids.into_iter().map(u64::from).collect());
    let first_membership = Membership::first(voters, learners);
    let peers_config = PeersConfig { cluster, id, endpoints: config.members, ca_pem, certificate_pem, key_pem };
    // SAFETY: Python keeps the Aeron client open until the member is closed.
    let peers = unsafe { AeronPeers::new(node_config.client as _, peers_config)? };

    let NodeParts { sequencer, assigned, granted, users, connections, ingress, counters, readers, mut idle, unparker } =
        node_config.parts(&mut replica)?;
    let cluster_config = ClusterConfig {
        cluster,
        id,
        peers: peer_ids,
        first_membership,
        election_timeout_ns,
        stall_timeout_ns,
        presence_timeout_ns: cluster::config::PRESENCE_TIMEOUT_NS,
        retained_bytes,
        settings_digest,
    };
    let epoch_config =
        EpochConfig { sequencer, assigned, granted, users, listed_users_only: node_config.listed_users_only };
    let sender = connections.sender.clone();
    let member = cluster_io::Member::new(cluster_config, epoch_config, stored, replica, connections, now());
    idle.strategy.park_at_once();
    let broadcast = node_config.broadcast(checkpointed.index);
    let agent = Mutex::new(Agent::new(member, ingress, peers, (counters, readers), idle, sender, broadcast));
    Ok(Member { control: Control::new(unparker, checkpointed.index, retained), files, core, agent })
}

#[pymodule(submodule)]
pub mod member {
    #[pymodule_export]
    use super::{MemberHandle, ProberHandle};
}
