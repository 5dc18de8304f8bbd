//! Decrypts the ingress. An image's first message decides whether the image is encrypted, and that never changes.

use crate::outbox::SharedTunnel;
use aeron_tls::settings::ServerCertificate;
use aeron_tls::tunnel::{BROKEN, NOT_OFFERED, REQUIRED, Tunnel, is_packet};
use sequencer::node::ingress::PollAction;
use std::ffi::CStr;

/// A node's TLS settings, and the results of its handshakes.
pub struct TlsAcceptor {
    certificate: Option<ServerCertificate>,
    /// True if plaintext is allowed only over IPC.
    is_required: bool,
    /// New tunnels that need a response stream, each with the registration id of its image.
    pub(super) accepted: Vec<(i64, SharedTunnel)>,
    /// Images that are yet to be rejected, with the reason.
    pub(super) failed: Vec<(i64, &'static CStr)>,
}

/// The encryption of one image.
pub(super) enum Encryption {
    Undecided {
        is_ipc: bool,
    },
    Plain,
    Tls(SharedTunnel),
    /// The image's remaining messages are discarded.
    Failed,
}

impl TlsAcceptor {
    /// Accepts encrypted connections if there is a `certificate`. With `is_required`, refuses plain UDP connections.
    pub fn new(certificate: Option<ServerCertificate>, is_required: bool) -> Self {
        Self { certificate, is_required, accepted: Vec::new(), failed: Vec::new() }
    }

    /// Decrypts an Aeron message of `image` if necessary, and passes the messages that it contains to `deliver`.
    #[inline]
    pub(super) fn receive(
        &mut self,
        image: i64,
        encryption: &mut Encryption,
        bytes: &[u8],
        deliver: &mut dyn FnMut(&[u8]) -> PollAction,
    ) -> PollAction {
        *encryption = match encryption {
            Encryption::Plain if !is_packet(bytes) => return deliver(bytes),
            Encryption::Plain => self.fail(image, BROKEN),
            Encryption::Tls(tunnel) => match decrypt(&mut tunnel.borrow_mut(), bytes, deliver) {
                Some(action) => return action,
                None => self.fail(image, BROKEN),
            },
            Encryption::Undecided { .. } if is_packet(bytes) => self.accept(image, bytes),
            Encryption::Undecided { is_ipc: false } if self.is_required => self.fail(image, REQUIRED),
            Encryption::Undecided { .. } => {
                *encryption = Encryption::Plain;
                return deliver(bytes);
            }
            Encryption::Failed => Encryption::Failed,
        };
        PollAction::Continue
    }

    #[cold]
    fn accept(&mut self, image: i64, hello: &[u8]) -> Encryption {
        let Some(certificate) = &self.certificate else { return self.fail(image, NOT_OFFERED) };
        let Ok(tunnel) = Tunnel::accept(certificate, hello) else { return self.fail(image, BROKEN) };
        let tunnel = SharedTunnel::new(tunnel.into());
        self.accepted.push((image, tunnel.clone()));
        Encryption::Tls(tunnel)
    }

    #[cold]
    fn fail(&mut self, image: i64, reason: &'static CStr) -> Encryption {
        self.failed.push((image, reason));
        Encryption::Failed
    }
}

/// Decrypts a packet and delivers its messages. Returns `None` if it fails authentication. A packet with undelivered
/// messages stays in its image.
fn decrypt(tunnel: &mut Tunnel, packet: &[u8], deliver: &mut dyn FnMut(&[u8]) -> PollAction) -> Option<PollAction> {
    let mut action = PollAction::Continue;
    let mut take = |message: &[u8]| {
        action = if action == PollAction::Continue { deliver(message) } else { PollAction::Abort };
        action != PollAction::Abort
    };
    tunnel.receive(packet, &mut take).ok()?;
    Some(action)
}
