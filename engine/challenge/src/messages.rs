//! What the challenge sends and is told, laid out as its interface says.

/// A new order, or the new terms of one. A cancel has the first two fields alone.
#[derive(Clone, Copy, Debug, Default)]
#[repr(C)]
pub struct Order {
    pub name: Name,
    pub price: i64,
    pub quantity: u32,
    /// 0 buys, 1 sells.
    pub side: u8,
    /// 1 for a new order that is immediate or cancel.
    pub is_immediate: u8,
}

/// Which order a message is about, and which message it is.
#[derive(Clone, Copy, Debug, Default)]
#[repr(C)]
pub struct Name {
    pub id: u64,
    pub seq: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(u8)]
pub enum Kind {
    #[default]
    Accepted,
    Trade,
    Cancelled,
    Modified,
    CancelRejected,
    ModifyRejected,
}

#[derive(Clone, Copy, Debug, Default)]
#[repr(C)]
pub struct Report {
    pub kind: Kind,
    pub side: u8,
    pub seq: u64,
    pub id: u64,
    pub price: i64,
    pub quantity: u32,
    pub maker: u64,
    pub taker: u64,
    pub reserved: u64,
}

const _: () = assert!(size_of::<Order>() == 32 && size_of::<Report>() == 64);

impl Report {
    /// A report that names an order.
    pub fn naming(kind: Kind, name: Name) -> Self {
        Self { kind, seq: name.seq, id: name.id, ..Self::default() }
    }

    /// A report that says its terms, too.
    pub fn of(kind: Kind, order: &Order) -> Self {
        Self { side: order.side, price: order.price, quantity: order.quantity, ..Self::naming(kind, order.name) }
    }
}
