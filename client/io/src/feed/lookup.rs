//! The name lookup for one line. If it fails or is slow, the last known address is used.

use crate::resolvers::shared_resolver;
use aeron_io::resolver::Resolver;
use aeron_io::route::Route;
use marketdata::reader::transport::{Lookup, LookupStatus};

/// A channel's resolver, and the result that a line uses.
pub struct RouteLookup {
    resolver: Resolver,
    result: Option<Result<Route, String>>,
}

impl RouteLookup {
    pub(super) fn new(channel: &str) -> Self {
        Self { resolver: shared_resolver(channel), result: None }
    }

    pub(super) fn channel(&self) -> &str {
        self.resolver.channel()
    }

    /// Returns the route, or the reason why there is none.
    pub(super) fn route(&self) -> Result<&Route, String> {
        let unfinished = || format!("the name lookup for {} has not finished", self.channel());
        self.result.as_ref().ok_or_else(unfinished)?.as_ref().map_err(String::clone)
    }

    fn in_use(&self) -> Option<&Route> {
        self.result.as_ref()?.as_ref().ok()
    }
}

impl Lookup for RouteLookup {
    fn status(&mut self) -> LookupStatus {
        if self.result.is_none() {
            self.result = self.resolver.route();
        }
        match self.result {
            Some(_) => LookupStatus::Done,
            None if self.resolver.is_slow() => LookupStatus::Slow,
            None => LookupStatus::Pending,
        }
    }

    fn confirm(&mut self) {
        self.resolver.confirm(self.in_use());
    }

    fn has_changed(&mut self) -> bool {
        self.resolver.has_changed(self.in_use())
    }
}
