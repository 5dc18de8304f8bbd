//! C ABI of the FIX and HTTP gateways.

mod fix;
mod sockets;
