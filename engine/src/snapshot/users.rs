//! The snapshot section of users, by ascending name, each with its sessions, accounts and self-trade groups.

use super::statuses::next_name;
use super::{Reader, SnapshotError, Writer};
use crate::engine::Engine;
use crate::venue::users::{OPERATOR, OPERATOR_NUMBER, Range};
use messages::assigned_kind::AssignedKind;

const KINDS: [AssignedKind; 2] = [AssignedKind::Account, AssignedKind::SelfTradeGroup];

impl Engine {
    pub(super) fn save_users(&self, out: &mut Writer) {
        let mut sessions: Vec<_> = self.users.sessions().iter().map(|&(session, user)| (user, session)).collect();
        sessions.sort_unstable();
        for (name, user) in self.users.by_name().filter(|&(_, user)| user != OPERATOR_NUMBER) {
            let first = sessions.partition_point(|session| session.0 < user);
            let own = &sessions[first..sessions.partition_point(|session| session.0 <= user)];
            let assigned = KINDS.map(|kind| {
                let ranges = self.users.assigned(kind).iter().filter(|range| range.user == user);
                ranges.collect::<Vec<_>>()
            });
            if own.is_empty() && assigned.iter().all(Vec::is_empty) {
                continue; // only known from an earlier epoch
            }
            out.bytes(name);
            out.count(own.len());
            own.iter().for_each(|session| out.u32(session.1));
            for ranges in assigned {
                out.count(ranges.len());
                for range in ranges {
                    out.u32(range.first);
                    out.u32(range.last);
                }
            }
        }
    }

    pub(super) fn load_users(&mut self, reader: &mut Reader) -> Result<(), SnapshotError> {
        let mut previous = OPERATOR;
        while !reader.is_empty() {
            let name = next_name(reader, &mut previous)?;
            let user = self.users.intern(name);
            let sessions = reader.u32()?;
            let mut previous_session = None;
            for _ in 0..sessions {
                let session = reader.u32()?;
                reader.check(previous_session.is_none_or(|previous| session > previous), "sessions out of order")?;
                previous_session = Some(session);
                reader.check(self.users.open(session, user), "session belongs to two users")?;
                self.books.owners.transfer(&self.books.orders, session, user);
            }
            let ranges = self.load_assigned(reader, user)?;
            reader.check(sessions > 0 || ranges > 0, "user owns nothing")?;
        }
        Ok(())
    }

    /// Reads a user's account and group ranges, and returns how many there are.
    fn load_assigned(&mut self, reader: &mut Reader, user: u32) -> Result<u32, SnapshotError> {
        let mut ranges = 0;
        for kind in KINDS {
            let (count, mut previous_last) = (reader.u32()?, 0);
            for _ in 0..count {
                let (first, last) = (reader.u32()?, reader.u32()?);
                reader.check(first > previous_last, "accounts or groups out of order")?;
                previous_last = last;
                reader.check(
                    self.users.assign(kind, Range { first, last, user }),
                    "invalid or overlapping account or group range",
                )?;
                ranges += 1;
            }
        }
        Ok(ranges)
    }
}
