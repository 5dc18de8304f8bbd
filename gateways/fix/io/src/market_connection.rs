//! The connection of a market data client. [`fix::market::Subscriber`] implements its protocol.

use crate::conductor::{Admission, ConductorRequest};
use crate::logon::{ClientLogon, parse_logon};
use crate::message_log::MessageLog;
use fix::market::Subscriber;
use fix::market::feed::Feed;
use fix::session::dictionary::Dictionary;
use fix::trading::execution::Version;
use fix::wire::write::CompIds;
use gateways_io::acceptor::AcceptedConnection;
use gateways_io::connection::Connection;
use std::rc::Rc;

/// A client is disconnected if it sends no `Logon`, or reads none of its pending output, for this long.
const TIMEOUT_NS: i64 = 10_000_000_000;

enum Phase {
    /// No complete message has arrived.
    New,
    /// The conductor is authenticating the `Logon`.
    Authenticating { comp_ids: CompIds, version: Version },
    /// The client is admitted.
    Active(Box<Subscriber>),
}

pub struct MarketConnection {
    peer: AcceptedConnection,
    phase: Phase,
    /// Time of the last progress, from which [`TIMEOUT_NS`] runs.
    progress_ns: i64,
    close_reason: Option<Box<str>>,
}

impl MarketConnection {
    pub fn new(peer: AcceptedConnection, now_ns: i64) -> Self {
        Self { peer, phase: Phase::New, progress_ns: now_ns, close_reason: None }
    }

    pub fn transport(&mut self) -> &mut Connection {
        &mut self.peer.connection
    }

    /// Returns the reason, once the connection is to be closed.
    pub fn close_reason(&self) -> Option<&str> {
        self.close_reason.as_deref()
    }

    pub fn close_with(&mut self, reason: impl Into<Box<str>>) {
        self.close_reason.get_or_insert_with(|| reason.into());
    }

    /// Returns the subscriber, once the client is admitted.
    pub fn subscriber(&mut self) -> Option<&mut Subscriber> {
        if let Phase::Active(subscriber) = &mut self.phase { Some(subscriber) } else { None }
    }

    /// Reads the socket through `buffer`. Returns an authentication request when the `Logon` is complete.
    pub fn read(&mut self, buffer: &mut [u8]) -> Option<ConductorRequest> {
        while self.peer.connection.read(buffer) {}
        if !matches!(self.phase, Phase::New) || self.close_reason.is_some() {
            return None;
        }
        match parse_logon(self.peer.connection.input()) {
            Ok(None) => None,
            Err(reason) => {
                self.close_with(reason);
                None
            }
            Ok(Some(ClientLogon { comp_ids, version, logon })) => {
                self.phase = Phase::Authenticating { comp_ids, version };
                Some(ConductorRequest::AdmitSubscriber { client: self.peer.id, logon, address: self.peer.address })
            }
        }
    }

    pub fn admit(&mut self, admission: &Admission, dictionaries: &[Rc<Dictionary>], now_ns: i64) {
        let Phase::Authenticating { comp_ids, version } = &self.phase else { return };
        let profile = admission.profile(comp_ids, *version, dictionaries, 0);
        self.phase = Phase::Active(Box::new(Subscriber::new(&profile, now_ns)));
    }

    /// Processes the client's input and queues updates. Returns the time of the next update, if known.
    pub fn serve(&mut self, feed: &Feed, now_ns: i64, log: &mut MessageLog) -> Option<i64> {
        let Phase::Active(subscriber) = &mut self.phase else { return None };
        let connection = &mut self.peer.connection;
        let consumed = subscriber.receive(connection.input(), feed, now_ns);
        if consumed > 0 {
            log.received(&connection.input()[..consumed], now_ns);
            connection.consume(consumed);
        }
        subscriber.poll(feed, now_ns)
    }

    /// Writes as much as the socket accepts. Returns true if that made space for more updates that are due.
    pub fn write(&mut self, now_ns: i64, log: &mut MessageLog) -> bool {
        let Phase::Active(subscriber) = &mut self.phase else {
            let is_timed_out = now_ns - self.progress_ns >= TIMEOUT_NS;
            let reason = self.peer.connection.close_reason().or(is_timed_out.then_some("no Logon was received"));
            self.close_reason = self.close_reason.take().or(reason.map(Into::into));
            return false;
        };
        let connection = &mut self.peer.connection;
        if log.is_enabled {
            log.sent(subscriber.take_unlogged(), now_ns);
        }
        let mut has_progress = false;
        loop {
            let written = connection.write(subscriber.output());
            subscriber.on_written(written);
            has_progress |= written > 0;
            if written == 0 || subscriber.output().is_empty() {
                break;
            }
        }
        let has_pending_output = !subscriber.output().is_empty() || connection.has_pending_output();
        if has_progress || (!has_pending_output && subscriber.close_reason().is_none()) {
            self.progress_ns = now_ns;
        }
        let is_timed_out = now_ns - self.progress_ns >= TIMEOUT_NS;
        let reason = connection.close_reason().or(subscriber.close_reason().filter(|_| !has_pending_output));
        let reason = reason.or(is_timed_out.then_some("slow consumer: the client has stopped reading"));
        self.close_reason = self.close_reason.take().or(reason.map(Into::into));
        has_progress && !has_pending_output && subscriber.has_pending_updates()
    }

    /// Returns the notification that the connection has closed.
    pub fn close(mut self) -> ConductorRequest {
        let reason = self.subscriber().and_then(|subscriber| subscriber.logout_reason().map(Box::from));
        let unauthenticated = matches!(self.phase, Phase::New).then_some(self.peer.address);
        ConductorRequest::Closed {
            client: self.peer.id,
            reason: reason.or(self.close_reason).unwrap_or_else(|| "the gateway is stopping".into()),
            unauthenticated,
        }
    }
}
