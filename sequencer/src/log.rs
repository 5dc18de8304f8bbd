//! The log's byte formats: frames, the blocks that hold them, and how the journal packs them.

pub mod block;
pub mod end;
pub mod frame;
pub mod origin;
pub mod packing;
pub mod publish;
pub mod service_record;
pub mod stored;
