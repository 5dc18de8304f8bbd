//! Fault injection for tests: if `SERIATIM_PLANT_PANIC` is set to a client order id, executing a new order with that id
//! panics, as an engine bug would. Nothing else reads the variable, and the engine is unaware of it.

use messages::{ReadBuf, new_order_codec};
use sequencer::log::frame::{CommandFrame, MESSAGE_HEADER_BYTES};
use std::sync::OnceLock;

const VARIABLE: &str = "SERIATIM_PLANT_PANIC";

fn cl_ord_id() -> Option<u64> {
    static ARMED: OnceLock<Option<u64>> = OnceLock::new();
    *ARMED.get_or_init(|| std::env::var(VARIABLE).ok()?.parse().ok())
}

/// Returns true if the fault is enabled in this process.
pub fn is_armed() -> bool {
    cl_ord_id().is_some()
}

/// Panics if `command` is the order that triggers the fault.
pub fn probe(command: &CommandFrame) {
    let length = MESSAGE_HEADER_BYTES + new_order_codec::SBE_BLOCK_LENGTH as usize;
    if command.template() != new_order_codec::SBE_TEMPLATE_ID || command.body.len() < length {
        return;
    }
    let order =
        new_order_codec::NewOrderDecoder::default().wrap(ReadBuf::new(command.body), MESSAGE_HEADER_BYTES, 0, 0);
    if cl_ord_id() == Some(order.cl_ord_id()) {
        panic!("a planted fault");
    }
}
