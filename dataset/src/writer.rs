//! Turns rows into columns. A table lists its columns once, as calls of a [`Writer`], which also yields its schema.

use crate::batch::{Batch, Column, Type};
use crate::client_ids::ClientId;
use crate::identities::{Identities, owner_label};
use crate::listings::{Listing, Listings};
use crate::names::{Label, Named, unpadded};
use crate::scale::{Scale, ScaleError, amount_value, stated_value};
use engine::fees;
use engine::limits::OFFSETS_PER_TICK;
use gateways::decimal::Decimal;
use sequencer::session::users::UserName;
use std::borrow::Cow;

/// A batch, and the names and scales that its rows refer to.
pub struct Output {
    /// The columns.
    pub batch: Batch,
    /// The sessions.
    pub identities: Identities,
    /// The instruments.
    pub listings: Listings,
    /// The message about the first value that did not fit. The batch is invalid if there is one.
    pub error: Option<String>,
}

impl Output {
    pub fn new(identities: Identities, listings: Listings) -> Self {
        Self { batch: Batch::default(), identities, listings, error: None }
    }
}

/// A row with prices or quantities.
pub trait Priced {
    /// Returns the instrument whose tick size and lot size apply to the row.
    fn instrument(&self) -> Option<u32>;

    /// Returns true if the engine may have rejected the row's values, which can then be out of range.
    fn is_unchecked(&self) -> bool {
        false
    }
}

/// A price or a quantity.
pub enum Amount {
    /// Ticks or lots.
    Increments(i64),
    /// Ticks and a reported trade's price offset. Digits of the offset that do not fit the column are dropped.
    OffTick(i64, i8),
    /// A number that a gateway has not converted. It is null if it does not fit the column.
    Stated(Decimal),
}

impl From<i64> for Amount {
    #[inline]
    fn from(count: i64) -> Self {
        Self::Increments(count)
    }
}

/// Appends rows to a batch, column by column.
pub struct Writer<'a, R> {
    rows: &'a [R],
    output: &'a mut Output,
    next_column: usize,
}

impl<'a, R> Writer<'a, R> {
    pub fn new(rows: &'a [R], output: &'a mut Output) -> Self {
        output.batch.add_rows(rows.len());
        Self { rows, output, next_column: 0 }
    }

    /// Fills the next column, if it is selected.
    #[inline]
    fn column(&mut self, name: &'static str, kind: Type, fill: impl FnOnce(&mut Column, &[R], &Identities, &Listings)) {
        let Output { batch, identities, listings, .. } = self.output;
        if let Some(column) = batch.column(self.next_column, name, kind) {
            fill(column, self.rows, identities, listings);
        }
        self.next_column += 1;
    }

    pub fn bool(&mut self, name: &'static str, value: impl Fn(&R) -> Option<bool>) {
        self.column(name, Type::Bool, |column, rows, _, _| column.extend_bits(rows, value));
    }

    pub fn u32<T: Into<Option<u32>>>(&mut self, name: &'static str, value: impl Fn(&R) -> T) {
        self.fixed(name, Type::U32, |row| value(row).into().map(u32::to_le_bytes));
    }

    pub fn u64<T: Into<Option<u64>>>(&mut self, name: &'static str, value: impl Fn(&R) -> T) {
        self.fixed(name, Type::U64, |row| value(row).into().map(u64::to_le_bytes));
    }

    /// Writes a count. It is signed, so that the difference of two counts does not wrap around.
    pub fn count(&mut self, name: &'static str, value: impl Fn(&R) -> Option<i64>) {
        self.fixed(name, Type::I64, |row| value(row).map(i64::to_le_bytes));
    }

    pub fn time<T: Into<Option<i64>>>(&mut self, name: &'static str, value: impl Fn(&R) -> T) {
        self.fixed(name, Type::Time, |row| value(row).into().map(i64::to_le_bytes));
    }

    /// Writes an amount of an asset.
    pub fn amount(&mut self, name: &'static str, amount: impl Fn(&R) -> Option<fees::Amount>) {
        let mut error = None;
        self.column(name, Type::Amount, |column, rows, _, _| {
            column.extend_fixed(rows, |row| {
                let amount = amount(row)?;
                let value = amount_value(amount);
                if value.is_none() {
                    error = Some(format!("the {name} {amount} has more than 20 whole digits; select other columns"));
                }
                value.map(i128::to_le_bytes)
            });
        });
        self.output.error = self.output.error.take().or(error);
    }

    fn fixed<const N: usize>(&mut self, name: &'static str, kind: Type, value: impl Fn(&R) -> Option<[u8; N]>) {
        self.column(name, kind, |column, rows, _, _| column.extend_fixed(rows, value));
    }

    pub fn text(&mut self, name: &'static str, value: impl Fn(&R) -> Option<&str>) {
        self.texts(name, |row, _, _, out| value(row).map(|text| out.extend_from_slice(text.as_bytes())));
    }

    pub fn bytes(&mut self, name: &'static str, value: impl Fn(&R) -> &[u8]) {
        self.column(name, Type::Bytes, |column, rows, _, _| {
            column.extend_texts(rows, |row, out| {
                out.extend_from_slice(value(row));
                Some(())
            });
        });
    }

    pub fn computed_text(&mut self, name: &'static str, value: impl Fn(&R) -> Option<Cow<'_, str>>) {
        self.texts(name, |row, _, _, out| value(row).map(|text| out.extend_from_slice(text.as_bytes())));
    }

    pub fn symbol(&mut self, name: &'static str, instrument: impl Fn(&R) -> u32) {
        self.texts(name, |row, _, listings, out| listings.get(instrument(row)).map(|it| it.symbol.append_to(out)));
    }

    pub fn quote_asset(&mut self, name: &'static str, instrument: impl Fn(&R) -> Option<u32>) {
        self.texts(name, |row, _, listings, out| {
            listings.get(instrument(row)?)?.quote.as_ref().map(|it| it.append_to(out))
        });
    }

    /// Writes a name that is padded with zeros.
    pub fn padded(&mut self, name: &'static str, value: impl Fn(&R) -> Option<[u8; 16]>) {
        self.texts(name, |row, _, _, out| value(row).map(|text| out.extend_from_slice(unpadded(&text).as_bytes())));
    }

    /// Writes the name of a wallet's owner, and its label if it is a tenant.
    pub fn owner(&mut self, [name, tenant]: [&'static str; 2], owner: impl Fn(&R) -> Option<UserName>) {
        self.texts(name, |row, _, _, out| owner(row).map(|owner| owner_label(&owner).append_to(out)));
        self.texts(tenant, |row, identities, _, out| identities.tenant(&owner(row)?).map(|it| it.append_to(out)));
    }

    pub fn name<T: Named>(&mut self, name: &'static str, value: impl Fn(&R) -> T) {
        self.label(name, |row| value(row).label());
    }

    pub fn label(&mut self, name: &'static str, value: impl Fn(&R) -> Option<&Label>) {
        self.texts(name, |row, _, _, out| value(row).map(|label| label.append_to(out)));
    }

    pub fn client_id(&mut self, name: &'static str, value: impl Fn(&R) -> &ClientId) {
        self.texts(name, |row, _, _, out| value(row).append_to(out));
    }

    /// Writes a session's id, user and name.
    pub fn session(&mut self, [id, user, name]: [&'static str; 3], session: impl Fn(&R) -> Option<u32>) {
        self.u32(id, &session);
        self.identity([user, name], session);
    }

    /// Writes a session's user and name.
    pub fn identity(&mut self, [user, name]: [&'static str; 2], session: impl Fn(&R) -> Option<u32>) {
        self.texts(user, |row, identities, _, out| identities.get(session(row)?).map(|it| it.user.append_to(out)));
        self.texts(name, |row, identities, _, out| {
            identities.get(session(row)?)?.session_name.as_ref().map(|name| name.append_to(out))
        });
    }

    fn texts(&mut self, name: &'static str, append: impl Fn(&R, &Identities, &Listings, &mut Vec<u8>) -> Option<()>) {
        self.column(name, Type::Text, |column, rows, identities, listings| {
            column.extend_texts(rows, |row, out| append(row, identities, listings, out));
        });
    }
}

/// The usual names for [`Writer::session`].
pub const SESSION: [&str; 3] = ["session", "user", "session_name"];

impl<R: Priced> Writer<'_, R> {
    /// Writes the instrument's id and symbol. `fallback_symbol` is the symbol of a row without an instrument.
    pub fn instrument(&mut self, fallback_symbol: impl Fn(&R) -> Option<&str>) {
        self.u32("instrument", R::instrument);
        self.texts("symbol", |row, _, listings, out| match row.instrument() {
            Some(id) => listings.get(id).map(|listing| listing.symbol.append_to(out)),
            None => fallback_symbol(row).map(|symbol| out.extend_from_slice(symbol.as_bytes())),
        });
    }

    pub fn price<A: Into<Amount>>(&mut self, name: &'static str, ticks: impl Fn(&R) -> Option<A>) {
        self.decimal(name, |listing| &listing.tick, ticks);
    }

    pub fn quantity<A: Into<Amount>>(&mut self, name: &'static str, lots: impl Fn(&R) -> Option<A>) {
        self.decimal(name, |listing| &listing.lot, lots);
    }

    fn decimal<A: Into<Amount>>(
        &mut self,
        name: &'static str,
        scale: impl Fn(&Listing) -> &Scale,
        amount: impl Fn(&R) -> Option<A>,
    ) {
        let mut error = None;
        self.column(name, Type::Decimal, |column, rows, _, listings| {
            column.extend_fixed(rows, |row| {
                let (count, offset) = match amount(row)?.into() {
                    Amount::Increments(count) => (count, 0),
                    Amount::OffTick(count, offset) => (count, offset),
                    Amount::Stated(number) => return stated_value(number, listings.decimals).map(i128::to_le_bytes),
                };
                let listing = listings.get(row.instrument()?)?;
                match scale(listing).apply(count) {
                    Ok(value) if offset == 0 => return Some(value.to_le_bytes()),
                    Ok(value) => {
                        let fraction = scale(listing).apply(offset.into()).unwrap_or(0) / i128::from(OFFSETS_PER_TICK);
                        return Some((value + fraction).to_le_bytes());
                    }
                    Err(ScaleError::TooManyDigits) if row.is_unchecked() => {}
                    Err(cause) => _ = error.get_or_insert_with(|| describe(cause, name, listing, listings.decimals)),
                }
                None
            });
        });
        self.output.error = self.output.error.take().or(error);
    }
}

#[cold]
fn describe(cause: ScaleError, column: &str, listing: &Listing, decimals: u8) -> String {
    let subject = format!("a {column} of {}", listing.symbol.as_str());
    match cause {
        ScaleError::TooManyPlaces => {
            format!("{subject} has more than {decimals} decimal places; raise decimals (at most 18)")
        }
        ScaleError::TooManyDigits => format!(
            "{subject} has more than 38 digits with {decimals} decimal places; lower decimals, or select other columns"
        ),
    }
}
