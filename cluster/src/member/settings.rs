//! Keeps a member from leading with other users than those in the log. Its supervisor decrypts the log's settings, and
//! reports each revision whose users it has installed.

use super::Member;
use crate::ports::Now;
use sequencer::node::responses::ResponseStreams;
use sequencer::replica::settings::SettingChanges;

/// Stall timeouts for which the supervisor may lag before the member counts as unhealthy.
const LAG_TIMEOUTS: i64 = 3;

/// The supervisor's progress.
#[derive(Default)]
pub(super) struct Enforcement {
    revision: u64,
    /// Steady time since which the log has had a newer revision.
    lags_since_ns: Option<i64>,
}

impl<A: ResponseStreams> Member<A> {
    /// Records that the last [`Member::replace_users`] reflects this revision of the settings.
    pub fn set_enforced_revision(&mut self, revision: u64) {
        if revision != self.enforcement.revision {
            self.enforcement = Enforcement { revision, lags_since_ns: None };
        }
    }

    /// Proposes a change of the settings at `revision`. Returns false unless this member leads and has no newer ones.
    pub fn change_settings(&mut self, revision: u64, changes: &SettingChanges) -> bool {
        self.node_mut().is_some_and(|node| node.sequencer.change_settings(revision, changes))
    }

    /// Returns the last revision passed to [`Member::set_enforced_revision`].
    pub fn enforced_revision(&self) -> u64 {
        self.enforcement.revision
    }

    pub(super) fn enforces_settings(&self) -> bool {
        self.replica().is_some_and(|replica| replica.settings().revision == self.enforcement.revision)
    }

    /// Makes this member ineligible while its supervisor stays behind, as it does without the cluster's key.
    pub(super) fn check_enforcement(&mut self, now: Now) {
        let lag_max_ns = LAG_TIMEOUTS * self.consensus.config().stall_timeout_ns;
        self.consensus.health.lacks_settings = !self.enforces_settings()
            && now.steady_ns - *self.enforcement.lags_since_ns.get_or_insert(now.steady_ns) > lag_max_ns;
    }
}
