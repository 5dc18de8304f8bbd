//! C ABI of a member's life cycle. One thread runs it, and any thread may stop it.

use crate::engine::handle::elements;
use crate::error::guard;
use crate::sequencer::node_config::{NodeConfig, Parts};
use crate::sequencer::replica::State;
use cluster::config::{ClusterConfig, ClusterId, EpochConfig, MemberId};
use cluster::consensus::StoredLog;
use cluster_io::agent::{Agent, Ended, now};
use cluster_io::control::Control;
use cluster_io::error::{damage_error, wal_error};
use cluster_io::peers::{AeronPeers, PeersConfig};
use journal::recovery::recover;
use journal_io::WalFiles;
use sequencer::log::end::LogEnd;
use sequencer::replica::Replica;
use sequencer_io::error::Error;
use std::cell::UnsafeCell;
use std::ffi::{CStr, OsStr, c_char, c_int};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::sync::atomic::Ordering;

/// A member of the cluster: `seriatim_peer_t`.
#[repr(C)]
pub struct Peer {
    id: MemberId,
    endpoint: *const c_char,
}

/// A member's configuration: `seriatim_member_config_t`.
#[repr(C)]
pub struct MemberConfig {
    cluster: ClusterId,
    id: MemberId,
    members: *const Peer,
    member_count: usize,
    journal: *const c_char,
    ca: *const c_char,
    certificate: *const c_char,
    key: *const c_char,
    checkpointed: LogEnd,
    election_timeout_ns: i64,
    stall_timeout_ns: i64,
    retained_bytes: u64,
    settings_digest: u64,
    core: i32,
}

/// The agent is used only by the thread that runs it; the rest is shared.
pub struct Member {
    pub(super) control: Control,
    files: WalFiles,
    core: Option<usize>,
    agent: UnsafeCell<Agent>,
}

/// # Safety
/// Both configurations and all they point to are valid; the Aeron client, its subscriptions and counters outlive the
/// member. The member takes over `replica`, also when this fails.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_member_new(
    node_config: *const NodeConfig,
    config: *const MemberConfig,
    replica: *mut Replica,
    member: *mut *mut Member,
) -> c_int {
    let (node_config, config, replica) = unsafe { (&*node_config, &*config, Box::from_raw(replica)) };
    guard(|| {
        let built = unsafe { build(node_config, config, *replica)? };
        unsafe { *member = Box::into_raw(Box::new(built)) };
        Ok(0)
    })
}

/// # Safety
/// `member` comes from `seriatim_member_new`, no thread is in a call on it, and it is not used afterwards.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_member_free(member: *mut Member) -> *mut Replica {
    let replica = unsafe { Box::from_raw(member) }.agent.into_inner().member.into_replica();
    replica.map_or(std::ptr::null_mut(), |replica| Box::into_raw(Box::new(replica)))
}

/// # Safety
/// `member` is live and has not run before; `behind` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_member_run(member: *const Member, behind: *mut u64) -> c_int {
    let (member, agent, behind) = unsafe { (&*member, &mut *(*member).agent.get(), &mut *behind) };
    guard(|| {
        *behind = match agent.run(&member.files, &member.control, member.core)? {
            Ended::Stopped => 0,
            Ended::Behind(index) => index,
        };
        Ok(0)
    })
}

/// # Safety
/// `member` is live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_member_stop(member: *const Member) {
    unsafe { (*member).control.stop() };
}

/// # Safety
/// `member` is live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_member_checkpointed(member: *const Member, index: u64) {
    unsafe { (*member).control.disk.checkpointed.store(index, Ordering::Release) };
}

/// # Safety
/// `member` is live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_member_set_blocked(member: *const Member, is_blocked: bool) {
    unsafe { (*member).control.disk.is_checkpoint_blocked.store(is_blocked, Ordering::Relaxed) };
}

/// # Safety
/// `member` is live and no thread runs it; `state` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_member_state(member: *const Member, state: *mut State) {
    let (member, state) = unsafe { (&(*(*member).agent.get()).member, &mut *state) };
    *state = member.replica().map(|replica| State::of(replica, member.executed())).unwrap_or_default();
}

/// # Safety
/// As for `seriatim_member_new`.
unsafe fn build(node_config: &NodeConfig, config: &MemberConfig, mut replica: Replica) -> Result<Member, Error> {
    let text = |pointer| unsafe { CStr::from_ptr(pointer) }.to_bytes();
    let MemberConfig { cluster, id, checkpointed, election_timeout_ns, stall_timeout_ns, settings_digest, .. } =
        *config;
    let files = WalFiles::open(Path::new(OsStr::from_bytes(text(config.journal)))).map_err(wal_error)?;
    let file = files.read_all().map_err(wal_error)?;
    let stored =
        StoredLog { checkpointed, file: &file, wal: recover(&file, checkpointed.index).map_err(damage_error)? };

    let members = unsafe { elements(config.members, config.member_count) };
    let endpoints = members.iter().map(|peer| (peer.id, String::from_utf8_lossy(text(peer.endpoint)).into())).collect();
    let [ca_pem, certificate_pem, key_pem] = [config.ca, config.certificate, config.key].map(|pem| text(pem).to_vec());
    let peers_config = PeersConfig { cluster, id, endpoints, ca_pem, certificate_pem, key_pem };
    let peers = unsafe { AeronPeers::new(node_config.client, peers_config)? };

    let Parts { sequencer, assigned, users, connections, ingress, counters, idle, unparker, .. } =
        unsafe { node_config.parts(&mut replica)? };
    let (members, retained_bytes) = (members.iter().map(|peer| peer.id).collect(), config.retained_bytes as usize);
    let cluster_config =
        ClusterConfig { cluster, id, members, election_timeout_ns, stall_timeout_ns, retained_bytes, settings_digest };
    let epoch_config = EpochConfig { sequencer, assigned, users, listed_users_only: node_config.listed_users_only };
    let member = cluster_io::Member::new(cluster_config, epoch_config, stored, replica, connections, now());
    let agent = UnsafeCell::new(Agent::new(member, ingress, peers, counters, idle));
    Ok(Member {
        control: Control::new(unparker, checkpointed.index),
        files,
        core: usize::try_from(config.core).ok(),
        agent,
    })
}
