//! An operator who transfers leadership, changes the membership and upgrades the members. It asks any member that
//! serves clients, including a superseded leader, and does not wait for the result.

use super::{Cluster, Condition, Host, Process};
use crate::context::Context;
use crate::environment::member_disk::{DiskImage, WriteOutcome};
use crate::report::Count;
use cluster::config::MemberId;
use cluster::request::Request;
use journal::membership::{MemberSet, Membership};

impl Cluster {
    /// Sends a request to the member with this index, if it is running.
    pub fn request(&mut self, index: usize, request: Request, context: &mut Context) {
        let host = &mut self.hosts[index];
        if let Process::Running(member) = &mut host.process
            && context.now_ns >= host.paused_until_ns
        {
            let is_refused = member.core.request(request).is_err();
            context.report.add(Count::RequestsRefused, is_refused.into());
        }
    }

    fn any_leader(&self, context: &mut Context) -> Option<usize> {
        let serves = |index: &usize| self.member(*index).is_some_and(|member| member.node().is_some());
        context.random.pick(&(0..self.hosts.len()).filter(serves).collect::<Vec<_>>())
    }

    pub(super) fn transfer(&mut self, context: &mut Context) {
        let successor = self.hosts[context.random.below(self.hosts.len() as u64) as usize].id;
        self.any_leader(context).inspect(|leader| self.request(*leader, Request::Transfer(successor), context));
    }

    /// Restarts a machine with the newest release, and asks for an upgrade even if other machines run an older release.
    pub(super) fn upgrade(&mut self, end_ns: i64, context: &mut Context) {
        let older = (0..self.hosts.len()).filter(|index| self.hosts[*index].release < engine::LOGIC_VERSION);
        if let Some(index) = context.random.pick(&older.collect::<Vec<_>>()).filter(|_| context.random.one_in(2)) {
            self.hosts[index].release = engine::LOGIC_VERSION;
            self.stop(index, end_ns, context);
        }
        self.any_leader(context).inspect(|leader| self.request(*leader, Request::Upgrade, context));
    }

    /// Adds a machine that the leader's membership lacks, or removes one. A damaged member is always removed first,
    /// because the leader cannot know that it will stop.
    pub(super) fn reconfigure(&mut self, context: &mut Context) {
        let Some(leader) = self.any_leader(context) else { return };
        let Some(membership) = self.member(leader).map(|member| *member.consensus.membership()) else { return };
        let is_member = |index: &usize| membership.contains(self.hosts[*index].id);
        let (members, spares): (Vec<_>, Vec<_>) = (0..self.hosts.len()).partition(is_member);
        let is_damaged = |index: &usize| !matches!(self.hosts[*index].condition, Condition::Intact);
        let damaged = members.iter().copied().find(is_damaged);
        match context.random.pick(&spares).filter(|_| !context.random.one_in(3)) {
            Some(spare) => {
                self.provision_if_removed(spare, context);
                if matches!(self.hosts[spare].condition, Condition::Intact) {
                    self.request(leader, Request::Add(self.hosts[spare].id), context);
                }
            }
            None => {
                let removed = damaged.or(context.random.pick(&members)).map_or(0, |index| self.hosts[index].id);
                self.request(leader, Request::Remove(removed), context);
            }
        }
    }

    /// Gives a machine an empty disk and a new id, once no later membership can name its old one.
    fn provision_if_removed(&mut self, index: usize, context: &mut Context) {
        let (committed, old_id) = (self.checker.membership.committed(), self.hosts[index].id);
        if committed.contains(old_id) || old_id > committed.last_id.into() {
            return;
        }
        let highest = self.hosts.iter().map(|host| host.id).max().unwrap_or(0);
        let id = (old_id..).step_by(self.hosts.len()).find(|id| *id > highest).expect("the range is endless");
        context.network.cut_all(index);
        let host = &mut self.hosts[index];
        host.disk.crash(WriteOutcome::Lost);
        host.disk.image = DiskImage::empty(self.profile.wal_bytes, context.random.next_u64(), MemberSet::default());
        (host.id, host.first_membership, host.backup) = (id, Membership::default(), None);
        (host.condition, host.process) = (Condition::Intact, Process::Down { until_ns: context.now_ns });
        host.release = host.release.max(context.checker.follower().logic_version());
        self.checker.provisioned(index, id);
        context.report.count(Count::NewMembers);
    }

    /// Returns the ids of this machine's peers, as an up-to-date cluster file lists them.
    pub(super) fn peers_of(&self, index: usize) -> Vec<MemberId> {
        self.hosts.iter().map(|host: &Host| host.id).filter(|id| *id != self.hosts[index].id).collect()
    }
}
