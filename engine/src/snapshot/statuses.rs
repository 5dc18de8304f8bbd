//! The snapshot sections of tenants and of user statuses, each by ascending name.

use super::{Reader, SnapshotError, Writer};
use crate::engine::Engine;
use crate::venue::statuses::UserStatus;
use crate::venue::users::{OPERATOR, UserName, is_tenant_name, is_user_name};

impl Engine {
    pub(super) fn save_tenants(&self, out: &mut Writer) {
        for (name, tenant) in self.users.by_name() {
            if let Some(user) = self.users.parent(tenant) {
                out.bytes(name);
                out.bytes(self.users.name(user));
            }
        }
    }

    pub(super) fn load_tenants(&mut self, reader: &mut Reader) -> Result<(), SnapshotError> {
        let mut previous = OPERATOR;
        while !reader.is_empty() {
            let name = next_name(reader, &mut previous)?;
            let tenant = self.users.find(&name).filter(|_| is_tenant_name(&name));
            let tenant = tenant.ok_or_else(|| reader.invalid("unknown tenant"))?;
            let user = reader.name()?;
            reader.check(user == OPERATOR || is_user_name(&user), "invalid user of a tenant")?;
            let user = self.users.intern(user);
            self.register_tenant(tenant, user);
        }
        Ok(())
    }

    pub(super) fn save_statuses(&self, out: &mut Writer) {
        for (name, user) in self.users.by_name() {
            let status = self.statuses.of(user);
            if status != UserStatus::default() {
                out.bytes(name);
                [status.listed, status.removed, status.disabled, status.killed].into_iter().for_each(|on| out.flag(on));
            }
        }
    }

    pub(super) fn load_statuses(&mut self, reader: &mut Reader) -> Result<(), SnapshotError> {
        let mut previous = OPERATOR;
        while !reader.is_empty() {
            let name = next_name(reader, &mut previous)?;
            let is_known = self.users.find(&name).is_some() || self.credentials.bindings.contains_key(&name);
            reader.check(is_user_name(&name) || is_known, "status of an unknown tenant")?;
            let (listed, removed, disabled, killed) = (reader.flag()?, reader.flag()?, reader.flag()?, reader.flag()?);
            let status = UserStatus { listed, removed, disabled, killed };
            reader.check(status != UserStatus::default(), "empty user status")?;
            reader.check(!(listed && removed), "user is both listed and removed")?;
            let user = self.users.intern(name);
            self.statuses.set(user, status);
        }
        Ok(())
    }
}

/// Reads a name that must sort after `previous`, which is then advanced.
pub(super) fn next_name(reader: &mut Reader, previous: &mut UserName) -> Result<UserName, SnapshotError> {
    let name = reader.name()?;
    reader.check(name > *previous, "users out of order")?;
    *previous = name;
    Ok(name)
}
