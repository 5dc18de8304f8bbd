//! A process shares its resolvers, so that a lookup's result outlasts the link or the receiver that has asked for it.

use crate::shared::forks;
use aeron_io::resolver::Resolver;
use std::sync::Mutex;

const RESOLVERS_MAX: usize = 256;

/// Each has the fork count of its process, because its thread does not exist in a child.
static RESOLVERS: Mutex<Vec<(u64, Resolver)>> = Mutex::new(Vec::new());

/// Returns the resolver of a channel, with a new lookup under way.
pub fn shared_resolver(channel: &str) -> Resolver {
    // In a forked child, the lock may belong to a thread that no longer exists.
    let Ok(mut resolvers) = RESOLVERS.try_lock() else { return Resolver::new(channel) };
    if let Some((_, known)) = resolvers.iter().find(|(at, known)| *at == forks() && known.channel() == channel) {
        known.refresh();
        return known.clone();
    }
    if resolvers.len() == RESOLVERS_MAX {
        resolvers.remove(0);
    }
    let resolver = Resolver::new(channel);
    resolvers.push((forks(), resolver.clone()));
    resolver
}
