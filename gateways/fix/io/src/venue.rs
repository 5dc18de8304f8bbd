//! The link to the venue. The crate `client` keeps it connected; this module reports its state to the conductor.

use crate::conductor::ConductorRequest;
use crate::environment::Environment;
use client::config::{Config, SECOND_NS};
use client::link::{Link, QUIET_INTERVAL_NS};
use client::transport::Transport;

/// Interval between reports to the conductor while there is no connection.
const REPORT_INTERVAL_NS: i64 = SECOND_NS;

/// The order entry loop's link, which no other thread uses. All times are on the link's clock.
pub struct VenueLink<T: Transport> {
    /// The state machine.
    pub link: Link<T>,
    /// The number of the connection last reported to the conductor.
    reported: Option<u64>,
    /// The number of the last connection for which the conductor has supplied the instruments.
    released: u64,
    /// The value of [`Link::address_changes`] at the last report of the addresses.
    address_changes: u64,
    next_work_ns: i64,
    next_report_ns: i64,
}

impl<T: Transport> VenueLink<T> {
    /// Begins to connect.
    pub fn open(config: Config, transport: T, now_ns: i64) -> Self {
        // The link never gives up reconnecting, because FIX clients have their own timeouts.
        let config = Config { is_shared: true, has_fallback: false, reconnect_ns: i64::MAX, ..config };
        let mut link = Link::new(config, transport);
        link.open(now_ns);
        Self {
            link,
            reported: None,
            released: 0,
            address_changes: 0,
            next_work_ns: now_ns,
            next_report_ns: now_ns + REPORT_INTERVAL_NS,
        }
    }

    /// Returns true if clients may be served over the current connection.
    #[inline]
    pub fn is_usable(&self) -> bool {
        self.connection() == Some(self.released)
    }

    /// Returns true if the link has had an earlier connection.
    pub fn has_reconnected(&self) -> bool {
        self.link.connections > 1
    }

    /// Allows clients to be served over the connection with this number.
    pub fn release(&mut self, connection: u64) {
        self.released = connection;
    }

    /// Reads from the venue, and does the link's periodic work if it is due. Returns true if a session is ready.
    #[inline]
    pub fn poll(&mut self, environment: &impl Environment, now_ns: i64) -> bool {
        if now_ns >= self.next_work_ns {
            self.next_work_ns = now_ns + self.link.do_work(now_ns);
        }
        let is_ready = self.link.poll_ready(now_ns) == Ok(true);
        if std::mem::replace(&mut self.address_changes, self.link.address_changes) != self.address_changes {
            environment.send(ConductorRequest::VenueAddresses(Box::new(self.link.addresses())));
        }
        if self.reported.is_none() || self.reported != self.connection() {
            self.report(environment, now_ns);
        }
        is_ready
    }

    /// Reads what has arrived before a wait was announced. Poll once more afterwards.
    pub fn before_park(&mut self, now_ns: i64) {
        self.next_work_ns = self.next_work_ns.min(now_ns.saturating_add(self.link.before_park(now_ns)));
    }

    /// Returns the longest wait after that poll.
    pub fn wait_limit_ns(&self, now_ns: i64) -> i64 {
        if self.link.is_quiet(now_ns) { QUIET_INTERVAL_NS } else { self.next_work_ns - now_ns }
    }

    #[inline]
    fn connection(&self) -> Option<u64> {
        self.link.connection().map(|_| self.link.connections)
    }

    #[cold]
    fn report(&mut self, environment: &impl Environment, now_ns: i64) {
        let current = self.connection();
        if std::mem::replace(&mut self.reported, current).is_some() {
            self.next_report_ns = now_ns + REPORT_INTERVAL_NS;
            environment.send(ConductorRequest::VenueLost);
        }
        if let Some(connection) = current {
            environment.send(ConductorRequest::VenueConnected { connection });
        } else if now_ns >= self.next_report_ns {
            self.next_report_ns = now_ns + REPORT_INTERVAL_NS;
            environment.send(ConductorRequest::VenueUnreachable(self.link.connect_error(REPORT_INTERVAL_NS)));
        }
    }
}
