//! The kernel's view of a TCP connection. Its buffers hold megabytes, so reads and writes alone do not show whether a
//! client is sending or reading.

use std::os::fd::RawFd;

/// A sample of a connection's counters.
#[derive(Clone, Copy, Debug, Default)]
pub struct Traffic {
    /// The time since input last arrived, read or not; `None` if none has.
    pub silent_ns: Option<i64>,
    /// The output that the client's machine has acknowledged.
    pub delivered_bytes: u64,
    /// True if there is output that it has not.
    pub has_undelivered: bool,
    /// True if some of that is not even sent, because the client or the network is slow.
    pub has_unsent: bool,
}

impl Traffic {
    /// Samples a socket. One that the kernel cannot describe shows no traffic.
    pub fn of(socket: RawFd) -> Self {
        let mut length = size_of::<libc::tcp_info>() as libc::socklen_t;
        // SAFETY: `tcp_info` consists of integers, so zeros are valid. The kernel writes at most `length` bytes to it,
        // and validates the descriptor.
        let info = unsafe {
            let mut info: libc::tcp_info = std::mem::zeroed();
            libc::getsockopt(socket, libc::IPPROTO_TCP, libc::TCP_INFO, (&raw mut info).cast(), &raw mut length);
            info
        };
        Self {
            silent_ns: (info.tcpi_bytes_received > 0).then(|| i64::from(info.tcpi_last_data_recv) * 1_000_000),
            delivered_bytes: info.tcpi_bytes_acked,
            has_undelivered: info.tcpi_notsent_bytes > 0 || info.tcpi_unacked > 0,
            has_unsent: info.tcpi_notsent_bytes > 0,
        }
    }
}
