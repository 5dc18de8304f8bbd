//! The snapshot sections of account names and of busted lots. Each is written only if it has an entry.

use super::{Reader, Sections, SnapshotError, Writer};
use crate::engine::Engine;
use crate::logic::EXTENSIONS;
use crate::protocol::extensions::AccountName;

const ACCOUNT_NAMES: [u8; 4] = *b"ACCT";
const BUSTED_LOTS: [u8; 4] = *b"BUST";

impl Engine {
    pub(super) fn save_extensions(&self, writer: &mut Writer) {
        if !self.account_names.is_empty() {
            writer.section(ACCOUNT_NAMES, |out| {
                out.list(self.account_names.in_order(), |out, ((number, owner), name)| {
                    out.u32(*number);
                    out.bytes(owner);
                    out.bytes(&name.0);
                });
            });
        }
        let busted = self.busted_lots.live(&self.books);
        if !busted.is_empty() {
            writer.section(BUSTED_LOTS, |out| {
                out.list(busted, |out, (order_id, session, lots)| {
                    out.u64(order_id);
                    out.u32(session);
                    out.i64(lots);
                });
            });
        }
    }

    pub(super) fn load_extensions(&mut self, sections: &mut Sections) -> Result<(), SnapshotError> {
        if self.logic_version >= EXTENSIONS && sections.is_next(ACCOUNT_NAMES) {
            sections.read(ACCOUNT_NAMES, |reader| self.load_account_names(reader))?;
        }
        if self.logic_version >= EXTENSIONS && sections.is_next(BUSTED_LOTS) {
            sections.read(BUSTED_LOTS, |reader| self.load_busted_lots(reader))?;
        }
        Ok(())
    }

    fn load_account_names(&mut self, reader: &mut Reader) -> Result<(), SnapshotError> {
        let names = &mut self.account_names;
        reader.sorted_list(
            |reader| Ok((reader.u32()?, reader.name()?)),
            |reader, (number, owner)| {
                let mut name = AccountName([0; 32]);
                name.0.copy_from_slice(reader.bytes(size_of::<AccountName>())?);
                reader.check(name.candidates().contains(&number), "account number that its name cannot have")?;
                reader.check(names.find(&owner, &name).is_none(), "account name with two numbers")?;
                names.insert(owner, number, name);
                Ok(())
            },
        )?;
        reader.check(!names.is_empty(), "empty section")
    }

    fn load_busted_lots(&mut self, reader: &mut Reader) -> Result<(), SnapshotError> {
        reader.sorted_list(Reader::u64, |reader, order_id| {
            let slot = self.books.order_by_id(reader.u32()?, order_id);
            let (slot, lots) = (slot.ok_or_else(|| reader.invalid("unknown order"))?, reader.i64()?);
            reader.check((1..=self.books.orders[slot].filled()).contains(&lots), "invalid busted quantity")?;
            self.busted_lots.add(&self.books, slot, lots);
            Ok(())
        })?;
        reader.check(!self.busted_lots.live(&self.books).is_empty(), "empty section")
    }
}
