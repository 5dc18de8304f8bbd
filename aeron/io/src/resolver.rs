//! Finds a server's route in the background, so that a slow or failing name lookup delays nothing else.

use crate::route::{Route, has_names};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// Time for which a new connection waits for a lookup, before it uses the last known address.
const SLOW_LOOKUP: Duration = Duration::from_millis(50);
/// Interval of the lookups while a server does not respond.
const REFRESH_INTERVAL: Duration = Duration::from_secs(1);

/// The route of one channel, shared by its clones. It runs at most one lookup at a time, and no method blocks.
#[derive(Clone)]
pub struct Resolver {
    channel: Arc<str>,
    state: Arc<Mutex<State>>,
}

struct State {
    /// The last route that was found, or else the error of the lookup that has just ended.
    result: Option<Result<Route, String>>,
    is_running: bool,
    started: Instant,
}

impl Resolver {
    /// Starts the first lookup.
    pub fn new(channel: &str) -> Self {
        let state = State { result: None, is_running: false, started: Instant::now() };
        let resolver = Self { channel: channel.into(), state: Arc::new(state.into()) };
        resolver.refresh();
        resolver
    }

    /// Returns the channel as it was configured.
    pub fn channel(&self) -> &str {
        &self.channel
    }

    /// Starts a lookup, unless one is running. A channel without names gets its route at once.
    pub fn refresh(&self) {
        let mut state = self.state();
        if std::mem::replace(&mut state.is_running, true) {
            return;
        }
        state.started = Instant::now();
        state.result.take_if(|result| result.is_err());
        drop(state);
        let this = self.clone();
        let look_up = move || this.finish(Route::find(&this.channel));
        if !has_names(&self.channel) {
            look_up();
        } else if let Err(error) = std::thread::Builder::new().name("seriatim-lookup".into()).spawn(look_up) {
            self.finish(Err(format!("cannot start a thread for a name lookup: {error}")));
        }
    }

    /// Returns the route for a new connection, or `None` if it must wait. An error means that none was ever found.
    pub fn route(&self) -> Option<Result<Route, String>> {
        let state = self.state();
        if state.is_running && state.started.elapsed() < SLOW_LOOKUP { None } else { state.result.clone() }
    }

    /// Returns true if the running lookup takes unusually long.
    pub fn is_slow(&self) -> bool {
        let state = self.state();
        state.is_running && state.started.elapsed() >= SLOW_LOOKUP
    }

    /// For a connection whose server does not respond: repeats the lookup at intervals, and returns true once the route
    /// differs from the one in use.
    pub fn has_changed(&self, in_use: Option<&Route>) -> bool {
        if self.state().started.elapsed() >= REFRESH_INTERVAL {
            self.refresh();
        }
        matches!(&self.state().result, Some(Ok(route)) if Some(route) != in_use)
    }

    fn finish(&self, result: Result<Route, String>) {
        let mut state = self.state();
        state.is_running = false;
        if result.is_ok() || state.result.is_none() {
            state.result = Some(result);
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
