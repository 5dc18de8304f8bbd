//! A recorder's view of the gateways' sessions.

use crate::FixLedger;
use crate::access::may_log_on;
use sequencer::replica::Replica;
use sequencer::session::names::SessionName;
use sequencer::session::tenants::ClientTag;
use sequencer::session::users::UserName;

/// A `GATEWAY_SESSION` row, as a recorder sends it. It has no padding.
#[derive(Clone, Copy)]
#[repr(C)]
pub struct FixSessionRow {
    session: u32,
    is_connected: u32,
    last_event: u64,
    next_in: u64,
    next_out: u64,
    name: SessionName,
    owner: UserName,
    tag: ClientTag,
    last_event_ns: i64,
    has_orders: u8,
    has_unconfirmed: u8,
    is_disabled: u8,
    is_killed: u8,
    generation: u32,
}

/// Returns the FIX and HTTP sessions among `ids` that the user may log on to, including those that have no event yet.
pub fn rows(
    ledger: &FixLedger,
    replica: &Replica,
    user: UserName,
    is_gateway: bool,
    ids: impl Iterator<Item = u32>,
) -> Vec<FixSessionRow> {
    let rows = ids.filter_map(|id| {
        let (session, stored) = (replica.sessions().get(id)?, ledger.gateway_state(id));
        let name = **session.name.as_ref().filter(|name| name.starts_with(b"FIX") || name.starts_with(b"http"))?;
        let status = replica.engine().user_status(&session.holder().tenant.unwrap_or(session.owner));
        let counted = session.event_count + 2 - session.numbers.counts_from;
        let state = stored.filter(|state| state.sequence_start == session.numbers.counts_from);
        may_log_on(user, is_gateway, session.owner).then(|| FixSessionRow {
            session: id,
            is_connected: session.open.into(),
            last_event: session.event_count,
            next_in: session.numbers.next_in,
            next_out: state.map_or(counted, |state| state.next_number()),
            name,
            owner: session.owner,
            tag: session.tag,
            last_event_ns: ledger.last_event_ns(id),
            has_orders: replica.engine().has_orders(id).into(),
            has_unconfirmed: stored.is_some_and(|state| state.first_unconfirmed().is_some()).into(),
            is_disabled: status.is_disabled().into(),
            is_killed: status.killed.into(),
            generation: replica.generation(),
        })
    });
    rows.collect()
}

/// Returns the fields of `UnconfirmedSession`: for each session whose client has not confirmed all reports, and for
/// each source session with reports that a drop copy still needs.
pub fn unconfirmed(ledger: &FixLedger, replica: &Replica) -> Vec<(u32, String, u64, i64)> {
    let ids = replica.sessions().find_named(&[b"FIX"]);
    let states = Vec::from_iter(ids.into_iter().filter_map(|id| Some((id, ledger.gateway_state(id)?))));
    let mut holds = Vec::new();
    for &(session, state) in &states {
        let Some(name) = replica.sessions().get(session).and_then(|session| session.name.as_ref()) else { continue };
        let (name, time_ns) = (String::from_utf8_lossy(&name[..]), ledger.last_event_ns(session));
        let name = name.trim_end_matches('\0');
        holds.extend(state.first_unconfirmed().map(|event| (session, name.to_owned(), event, time_ns)));
        if state.copies.is_empty() {
            continue;
        }
        holds.extend(states.iter().filter_map(|&(source, reports)| {
            let event = state.copies.first_needed(source).filter(|event| *event <= reports.last_report())?;
            Some((source, format!("{name}/source-{source}"), event, time_ns))
        }));
    }
    holds
}
