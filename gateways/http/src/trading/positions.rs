//! An owner's positions, each of which follows its instrument through amendments.

use crate::trading::orders::OrderTracker;
use engine::command::Instrument;
use engine::position::SizedBasis;
use gateways::instruments::Instruments;
use recorder::lineages::Sizes;
use std::collections::BTreeMap;

/// The position in one instrument.
pub struct Position<'a> {
    /// The instrument's latest terms.
    pub terms: &'a Instrument,
    /// True if it was delisted.
    pub is_retired: bool,
    /// The net lots under each of its ids, with the sizes of that id.
    pub lots: Vec<(Sizes, i128)>,
    /// Its cost, if that is known.
    pub holding: Option<SizedBasis>,
    /// The sum of its fees, if any were charged.
    pub fees: Option<String>,
}

/// Returns the positions, or `None` if the table lacks an instrument or the successor of one.
pub fn positions<'a>(orders: &mut OrderTracker, instruments: &'a Instruments) -> Option<Vec<Position<'a>>> {
    let lineages = instruments.lineages();
    let (totals, unlinked) = (orders.holdings.totals(lineages).cloned(), lineages.unlinked());
    if (totals.is_none() && unlinked.is_empty()) || orders.positions.keys().any(|id| unlinked.contains(id)) {
        return None;
    }
    let mut lots_held = BTreeMap::<u32, Vec<_>>::new();
    for (&id, &lots) in &orders.positions {
        let sizes = instruments.get(id).map(|terms| [terms.tick_size, terms.lot_size])?;
        lots_held.entry(lineages.first_id(id)).or_default().push((id, (sizes, lots)));
    }
    let position = |(first_id, traded): (u32, Vec<_>)| {
        let (ids, lots): (Vec<u32>, Vec<_>) = traded.into_iter().unzip();
        let fees = orders.holdings.position_fees.total(ids).map(|sum| sum.to_string());
        let (current, holding) = (instruments.current(first_id), totals.as_ref().and_then(|all| *all.get(&first_id)?));
        Some(Position {
            terms: instruments.get(current)?,
            is_retired: instruments.is_retired(current),
            lots,
            holding,
            fees,
        })
    };
    lots_held.into_iter().map(position).collect()
}
