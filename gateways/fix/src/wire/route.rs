//! Third-party routing fields (`OnBehalfOf…` and `DeliverTo…`). A hub uses them to state which of its firms sent an
//! order, and to forward the reports to that firm.

use crate::wire::fields::first_field;
use crate::wire::message::Message;
use crate::wire::tags::Tag;

/// CompIDs, SubIDs and LocationIDs, as pairs of the tag in a response and the inbound tag whose value it echoes.
const REPLY_TAGS: [(Tag, Tag); 6] = [(115, 128), (116, 129), (128, 115), (129, 116), (144, 145), (145, 144)];

/// The routing fields of a header, by ascending tag.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Route<'a> {
    fields: [(Tag, &'a [u8]); REPLY_TAGS.len()],
    count: usize,
}

impl<'a> Route<'a> {
    /// Returns the route for a response to `message`. Values longer than `bytes_max` are omitted.
    pub fn reply_to(message: &Message<'a>, bytes_max: usize) -> Self {
        let mut route = Self::default();
        for (tag, from) in REPLY_TAGS {
            if let Some(value) = message.get(from).filter(|value| (1..=bytes_max).contains(&value.len())) {
                route.add(tag, value);
            }
        }
        route
    }

    /// Splits the routing fields from the start of `fix_fields`, and returns them with the rest.
    pub fn parse(mut fix_fields: &'a [u8]) -> (Self, &'a [u8]) {
        let mut route = Self::default();
        while let Some((tag, value, rest)) = first_field(fix_fields)
            && REPLY_TAGS.iter().any(|(known, _)| *known == tag)
            && route.count < REPLY_TAGS.len()
        {
            route.add(tag, value);
            fix_fields = rest;
        }
        (route, fix_fields)
    }

    /// Returns the fields.
    pub fn fields(&self) -> &[(Tag, &'a [u8])] {
        &self.fields[..self.count]
    }

    fn add(&mut self, tag: Tag, value: &'a [u8]) {
        self.fields[self.count] = (tag, value);
        self.count += 1;
    }
}

/// Returns the encoded routing fields at the start of `fix_fields`.
pub fn route_of(fix_fields: &[u8]) -> &[u8] {
    let (_, rest) = Route::parse(fix_fields);
    &fix_fields[..fix_fields.len() - rest.len()]
}
