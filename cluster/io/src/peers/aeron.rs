//! Runs the [`Mesh`] over a media driver.

use super::address::PeerAddress;
use super::mesh::{LANES, Mesh, Source};
use super::notices::Topic;
use super::publication::{Offers, Publication, channel, stream_id};
use super::{Credentials, PeersConfig};
use aeron_io::conductor::wake_conductor;
use aeron_io::sys::{
    aeron_async_add_subscription, aeron_async_add_subscription_poll, aeron_errcode, aeron_header_context,
    aeron_header_t, aeron_image_constants, aeron_image_constants_t, aeron_subscription_close, aeron_subscription_poll,
    aeron_subscription_t, aeron_t,
};
use cluster::config::MemberId;
use cluster::ports::{Lane, Peers};
use sequencer_io::error::Error;
use sequencer_io::secret::secret;
use std::any::Any;
use std::ffi::{CStr, c_void};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::time::{Duration, Instant};
use std::{fmt, ptr};

/// Frames read per lane and duty cycle: about one receiver window.
const FRAGMENT_LIMIT: usize = 96;
/// In a driver that outlives a member, the dead process's subscription must not hold back the restarted member.
/// `min-charge` limits the streams of strangers; see `aeron/io/c/stream_admission.c`.
const SUBSCRIPTION_PARAMETERS: &str =
    "tether=false|untethered-window-limit-timeout=100ms|untethered-linger-timeout=100ms|min-charge=512k";
/// Aeron's error code for an endpoint that the driver is still closing.
const TEMPORARILY_UNAVAILABLE: i32 = -10;
/// Time for which a member waits for such an endpoint.
const CLOSING_TIMEOUT: Duration = Duration::from_secs(10);

/// A member's connections to its peers, over Aeron UDP.
pub struct AeronPeers {
    client: *mut aeron_t,
    id: MemberId,
    mesh: Mesh,
    addresses: Vec<PeerAddress>,
    /// The control lane comes first. They are dropped before the publications, which wake the conductor.
    subscriptions: Vec<Subscription>,
    publications: Vec<Publication>,
}

impl AeronPeers {
    /// Checks the credentials and binds this member's address. The connections are made by [`Self::maintain`].
    ///
    /// # Safety
    /// `client` is a started Aeron client with a conductor thread, and stays allocated until the result is dropped.
    pub unsafe fn new(client: *mut aeron_t, config: PeersConfig) -> Result<Self, Error> {
        let (mesh, publications, subscriptions) = (Mesh::new(&config, secret())?, Vec::new(), Vec::new());
        let mut peers = Self { client, id: config.id, mesh, addresses: Vec::new(), publications, subscriptions };
        for (_, endpoint) in config.endpoints.iter().filter(|(member, _)| *member == config.id) {
            for lane in LANES {
                // SAFETY: the client has a conductor thread, and outlives `peers`, which owns the result.
                peers.subscriptions.push(unsafe { Subscription::add(client, endpoint, lane) }?);
            }
        }
        peers.set_endpoints(&config.endpoints).map(|()| peers)
    }

    /// Replaces the other members' addresses. Connections to unchanged addresses are kept.
    pub fn set_endpoints(&mut self, endpoints: &[(MemberId, String)]) -> Result<(), Error> {
        self.mesh.set_endpoints(endpoints);
        self.addresses
            .retain(|old| endpoints.iter().any(|(id, endpoint)| (*id, endpoint) == (old.member, &old.endpoint)));
        self.publications.retain(|old| self.addresses.iter().any(|address| address.member == old.to));
        for (member, endpoint) in endpoints {
            if *member != self.id && self.addresses.iter().all(|address| address.member != *member) {
                channel(endpoint, "")?;
                self.addresses.push(PeerAddress::new(*member, endpoint));
            }
        }
        Ok(())
    }

    /// Replaces the publications to each peer whose address has become known, or has changed.
    fn follow_addresses(&mut self) {
        for peer in &mut self.addresses {
            let member = peer.member;
            if self.mesh.is_connected(member) {
                continue;
            }
            match peer.poll(self.publications.iter().any(|each| each.to == member && each.is_connected())) {
                Ok(None) => {}
                Ok(Some(address)) => {
                    // SAFETY: the client outlives `self`, as `new` requires, and `self` owns the results.
                    let lanes = LANES.map(|lane| unsafe { Publication::new(self.client, member, address, lane) });
                    self.publications.retain(|old| old.to != member);
                    self.publications.extend(lanes);
                }
                Err(error) => self.mesh.report(Topic::Publication(member), || {
                    format!("cannot look up member {member} at {}: {error}", peer.endpoint)
                }),
            }
        }
    }

    /// Replaces this member's certificate and the authority.
    pub fn set_credentials(&mut self, credentials: Credentials) {
        self.mesh.set_credentials(credentials);
    }

    /// Connects, sends keepalives and handles timeouts; call it about once per millisecond. Returns the work done.
    pub fn maintain(&mut self, steady_ns: i64) -> usize {
        self.follow_addresses();
        for publication in &mut self.publications {
            if let Err(error) = publication.maintain(steady_ns) {
                self.mesh.report(Topic::Publication(publication.to), || error.message);
            }
        }
        self.mesh.maintain(steady_ns, &mut self.publications)
    }

    /// Returns the results of the offers since the last call.
    pub(crate) fn take_offers(&mut self) -> Offers {
        let taken = self.publications.iter_mut().map(|publication| std::mem::take(&mut publication.offers));
        taken.fold(Offers::default(), |all, one| Offers {
            has_sent: all.has_sent || one.has_sent,
            is_back_pressured: all.is_back_pressured || one.is_back_pressured,
        })
    }

    /// Returns the next log line. Each kind of problem is reported at most once in ten seconds.
    pub fn take_notice(&mut self) -> Option<String> {
        self.mesh.take_notice()
    }
}

impl Peers for AeronPeers {
    fn send(&mut self, to: MemberId, lane: Lane, header: &[u8], block: &[u8]) -> bool {
        self.mesh.send(to, lane, header, block, &mut self.publications)
    }

    fn receive(&mut self, on_message: &mut dyn FnMut(MemberId, &[u8])) -> usize {
        let mut work = self.mesh.flush(&mut self.publications);
        for subscription in &mut self.subscriptions {
            work += subscription
                .poll(&mut |frame, source| self.mesh.receive(frame, source, &mut self.publications, on_message));
        }
        work
    }
}

/// The subscription to one lane of all peers.
struct Subscription(*mut aeron_subscription_t);

/// The frame handler of one poll.
struct Poll<'a> {
    handle: &'a mut dyn FnMut(&[u8], &Source),
    /// A panic of the handler, which must not unwind through Aeron.
    panic: Option<Box<dyn Any + Send>>,
}

impl Subscription {
    /// Adds the subscription, and waits for the driver's response or the client's timeout. It tries again while the
    /// driver is closing the socket of this member's previous run.
    ///
    /// # Safety
    /// `client` has a conductor thread, and stays allocated until the result is dropped.
    unsafe fn add(client: *mut aeron_t, endpoint: &str, lane: Lane) -> Result<Self, Error> {
        let uri = channel(endpoint, SUBSCRIPTION_PARAMETERS)?;
        let (mut adding, mut raw, null) = (ptr::null_mut(), ptr::null_mut(), ptr::null_mut());
        let (stream, deadline) = (stream_id(lane), Instant::now() + CLOSING_TIMEOUT);
        loop {
            // SAFETY: the client is allocated, and Aeron copies the URI.
            let mut code = unsafe {
                aeron_async_add_subscription(&raw mut adding, client, uri.as_ptr(), stream, None, null, None, null)
            };
            // SAFETY: the client is allocated.
            unsafe { wake_conductor(client) };
            while code == 0 {
                std::thread::sleep(Duration::from_millis(1));
                // SAFETY: `adding` is valid until a poll returns other than 0.
                code = unsafe { aeron_async_add_subscription_poll(&raw mut raw, adding) };
            }
            if code > 0 {
                return Ok(Self(raw));
            }
            // SAFETY: `aeron_errcode` only reads this thread's last error, that of the call above.
            if unsafe { aeron_errcode() } != TEMPORARILY_UNAVAILABLE || Instant::now() >= deadline {
                let advice = "check that it is an address of this machine, and that this member is not running already";
                return Err(Error::aeron(&format!("cannot listen for peers on {endpoint}; {advice}")));
            }
        }
    }

    fn poll(&mut self, handle: &mut dyn FnMut(&[u8], &Source)) -> usize {
        let mut poll = Poll { handle, panic: None };
        // SAFETY: the subscription is open until `drop`, and `on_frame` gets a `Poll` that outlives the call.
        let frames = unsafe { aeron_subscription_poll(self.0, on_frame, (&raw mut poll).cast(), FRAGMENT_LIMIT) };
        poll.panic.map_or(frames.max(0) as usize, |panic| resume_unwind(panic))
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        // SAFETY: `self` owns the subscription and closes it only here.
        unsafe { aeron_subscription_close(self.0, None, ptr::null_mut()) };
    }
}

/// The source address of the image that is being polled.
struct ImageAddress<'a>(&'a aeron_image_constants_t);

impl fmt::Display for ImageAddress<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter) -> fmt::Result {
        // SAFETY: the image is alive during its poll, and its source identity is NUL-terminated.
        unsafe { CStr::from_ptr(self.0.source_identity) }.to_string_lossy().fmt(formatter)
    }
}

unsafe extern "C" fn on_frame(poll: *mut c_void, buffer: *const u8, length: usize, header: *mut aeron_header_t) {
    // SAFETY: `Subscription::poll` passes its `Poll`, and Aeron's buffer is valid during the callback.
    let (poll, frame) = unsafe { (&mut *poll.cast::<Poll>(), std::slice::from_raw_parts(buffer, length)) };
    // SAFETY: all-zero bytes are valid for this struct of integers and pointers, and the context of a polled frame's
    // header is its image.
    let image = unsafe {
        let mut constants: aeron_image_constants_t = std::mem::zeroed();
        aeron_image_constants(aeron_header_context(header).cast(), &raw mut constants);
        constants
    };
    if poll.panic.is_none() {
        let source = Source { session: image.session_id, address: &ImageAddress(&image) };
        poll.panic = catch_unwind(AssertUnwindSafe(|| (poll.handle)(frame, &source))).err();
    }
}
