//! Decides when a read has waited for too long, and explains why. Only the program's calls do so, and a stream's outage
//! is timed from its first call, so that an idle program survives any outage.

use super::{Entry, Stage};
use crate::error::{Error, Seconds, snake_case};
use crate::link::Link;
use crate::reader::fetch::Context;
use crate::reader::{Kind, ReadError, ReadId};
use crate::transport::Transport;
use messages::follow_end::FollowEnd;
use messages::refusal_reason::RefusalReason;

impl<T: Transport> Link<T> {
    pub(super) fn check_read_timeout(&mut self, id: ReadId, now_ns: i64) {
        let is_stream = match self.reads.entries.get(&id) {
            None | Some(Entry { stage: Stage::Ended, .. }) => return,
            Some(entry) => entry.read.is_stream(),
        };
        let error = if is_stream { self.stream_timeout(id, now_ns) } else { self.query_timeout(id, now_ns) };
        let Some(error) = error else { return };
        let Self { reads, transport, recorders, config, .. } = self;
        if let Some(Entry { stage: Stage::Fetching(fetch), .. }) = reads.entries.get_mut(&id) {
            fetch.abandon(Context { transport, recorders, config, now_ns });
        }
        reads.stop(id, Some(error.with_fault(transport.network_fault())));
    }

    fn stream_timeout(&mut self, id: ReadId, now_ns: i64) -> Option<ReadError> {
        let count = self.recorders.count(&self.config);
        let Entry { read, stage, .. } = self.reads.entries.get_mut(&id)?;
        let (timeout_ns, stream) = (read.timeout_ns, read.as_stream()?);
        let fetch = if let Stage::Fetching(fetch) = stage { Some(fetch) } else { None };
        if fetch.as_ref().is_some_and(|fetch| fetch.is_served()) {
            return None;
        }
        // A reconnect gets the time for one connection, however short `reconnect_ns` is.
        let limit_ns =
            if stream.is_open { self.config.reconnect_ns.max(timeout_ns / count.max(1) as i64) } else { timeout_ns };
        let has_failed = !stream.is_open && fetch.as_ref().is_some_and(|fetch| fetch.has_failed_everywhere(count));
        stream.outage_start_ns.get_or_insert(now_ns);
        stream.outage_start_ns.take_if(|start_ns| has_failed || now_ns - *start_ns > limit_ns)?;
        let Some(problem) = fetch.map(|fetch| fetch.problem()) else { return Some(self.no_recorder_error(id)) };
        let (seq, limit) = (stream.next_seq(), Seconds(limit_ns));
        Some(ReadError::Client(match stream.is_open {
            true => {
                Error::Disconnected(format!("cannot reconnect to a recorder at seq {seq} within {limit}: {problem}"))
            }
            false if has_failed => Error::Disconnected(problem),
            false => Error::NoResponse(format!("{problem} (waited {limit})")),
        }))
    }

    fn query_timeout(&self, id: ReadId, now_ns: i64) -> Option<ReadError> {
        let Entry { read, stage, started_ns, .. } = self.reads.entries.get(&id)?;
        let (what, is_late) = (&read.what, now_ns - started_ns > read.timeout_ns);
        let fetch = match stage {
            Stage::Fetching(fetch) => fetch,
            Stage::Barrier(_) => return is_late.then(|| self.no_leader_error(what, read.timeout_ns)),
            _ if !is_late => return None,
            _ if self.reads.running.contains(&id) => return Some(self.no_recorder_error(id)),
            _ if read.has_no_deadline => return None,
            _ => return Some(Error::NoResponse(format!("too many other queries are ahead of that for {what}")).into()),
        };
        let is_abandoned = !fetch.is_in_flight() && fetch.has_timed_out(read.timeout_ns, &self.config, now_ns);
        if !is_abandoned && (read.has_no_deadline || !is_late) {
            return None;
        }
        let needed = match &read.kind {
            Kind::Query(query) if query.seq != 0 => format!(" as of seq {}", query.seq),
            _ => String::new(),
        };
        let lag = format!("the recorder has not caught up enough to serve {what}{needed}; check it and its node");
        Some(match (fetch.is_in_flight(), fetch.has_lagged) {
            (true, _) => Error::NoResponse(lag).into(),
            (false, true) => ReadError::NoRecorder(lag),
            (false, false) => missing_recorder(what, &fetch.problem()),
        })
    }

    fn no_leader_error(&self, what: &str, waited_ns: i64) -> ReadError {
        let cause = if self.active.is_some() { String::new() } else { format!(": {}", self.connect_error(waited_ns)) };
        let problem = match self.config.is_cluster {
            true if self.active.is_some() => {
                "no leader with a majority confirms what is current; see `seriatim cluster status`"
            }
            true => "no leader with a majority confirms what is current",
            false => "the node does not respond",
        };
        Error::NoResponse(format!("cannot look up {what}: {problem}{cause}")).into()
    }

    pub(super) fn no_recorder_error(&self, id: ReadId) -> ReadError {
        let setting = match self.config.is_cluster {
            true => "`recorder` of each member in the cluster file",
            false => "`recorder` or `recorders` in the client's settings",
        };
        let discovery = match self.config.learns_recorders && self.directory.is_learning {
            true if self.directory.awaits_recorders() => ", and no node responds that could name one",
            true => ", and no node names one to this user and key",
            false => "",
        };
        missing_recorder(&self.reads.entries[&id].read.what, &format!("none is configured ({setting}){discovery}"))
    }
}

fn missing_recorder(what: &str, problem: &str) -> ReadError {
    let remedy = "Start one with `seriatim up`, or beside a separate node with `seriatim recorder`";
    ReadError::NoRecorder(format!("a recorder is needed for {what}, but {problem}. {remedy}"))
}

/// Returns the error of a query whose user the node has refused, as a recorder would.
pub(super) fn node_refusal(reason: RefusalReason) -> ReadError {
    let end = if reason == RefusalReason::LogonDenied { FollowEnd::Denied } else { FollowEnd::NotAllowed };
    ReadError::Refused {
        reason: end,
        message: format!("the node refused a query: {}; check the user and its key", snake_case(reason)),
    }
}
