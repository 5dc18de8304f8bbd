//! Finds a server's route in the background, so that a slow or failing name lookup delays nothing else.
//!
//! A name's addresses take turns until one responds (RFC 1123, 2.3).

use crate::route::{Route, has_names};
use crate::signals::without_signals;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::Builder;
use std::time::{Duration, Instant};

/// Time for which a new connection waits for a lookup, before it uses the last known address.
const SLOW_LOOKUP: Duration = Duration::from_millis(50);
/// Interval of the lookups while a server does not respond.
const REFRESH_INTERVAL: Duration = Duration::from_secs(1);
/// Silence after which the next address is tried. It doubles with each round, so that a slow path has enough time.
const TURN_MIN: Duration = Duration::from_millis(250);
const TURN_DOUBLINGS_MAX: usize = 3;
/// Minimum number of checks in a turn, because a connection advances only when it is polled.
const TURN_CHECKS_MIN: u32 = 4;

/// The route of one channel, shared by its clones. It runs at most one lookup at a time, and no method blocks.
#[derive(Clone)]
pub struct Resolver {
    channel: Arc<str>,
    state: Arc<Mutex<State>>,
}

struct State {
    /// The last routes that were found, the current one first, or else the error of the lookup that has just ended.
    result: Option<Result<Vec<Route>, String>>,
    is_running: bool,
    started: Instant,
    /// Time that connections have waited for the current route, until `checked`.
    silence: Duration,
    checked: Option<Instant>,
    /// Turns since the server last responded.
    turns: usize,
}

impl State {
    /// Counts the time since the last check as silence, and moves on to the next route at the end of a turn.
    fn count_silence(&mut self, now: Instant) {
        let Some(Ok(routes)) = &mut self.result else { return };
        let turn = TURN_MIN * (1 << (self.turns / routes.len()).min(TURN_DOUBLINGS_MAX));
        self.silence += (now - self.checked.replace(now).unwrap_or(now)).min(turn / TURN_CHECKS_MIN);
        if self.silence >= turn {
            routes.rotate_left(1);
            (self.silence, self.checked, self.turns) = (Duration::ZERO, None, self.turns + 1);
        }
    }

    fn current(&self) -> Option<Result<&Route, &String>> {
        Some(self.result.as_ref()?.as_ref().map(|routes| &routes[0]))
    }
}

impl Resolver {
    /// Starts the first lookup.
    pub fn new(channel: &str) -> Self {
        let (silence, checked, turns) = Default::default();
        let state = State { result: None, is_running: false, started: Instant::now(), silence, checked, turns };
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
        let look_up = move || this.finish(Route::find_all(&this.channel));
        if !has_names(&self.channel) {
            look_up();
        } else if let Err(error) = without_signals(|| Builder::new().name("seriatim-lookup".into()).spawn(look_up)) {
            self.finish(Err(format!("cannot start a thread for a name lookup: {error}")));
        }
    }

    /// Returns the route for a new connection, or `None` if it must wait. An error means that none was ever found.
    pub fn route(&self) -> Option<Result<Route, String>> {
        let state = self.state();
        if state.is_running && state.started.elapsed() < SLOW_LOOKUP {
            return None;
        }
        Some(state.current()?.cloned().map_err(String::clone))
    }

    /// Returns true if the running lookup takes unusually long.
    pub fn is_slow(&self) -> bool {
        let state = self.state();
        state.is_running && state.started.elapsed() >= SLOW_LOOKUP
    }

    /// For a connection whose server does not respond: repeats the lookup at intervals, and returns true once the route
    /// differs from the one in use, as when it is the turn of another address.
    pub fn has_changed(&self, in_use: Option<&Route>) -> bool {
        if self.state().started.elapsed() >= REFRESH_INTERVAL {
            self.refresh();
        }
        let mut state = self.state();
        if in_use.is_some() && state.current().and_then(Result::ok) == in_use {
            state.count_silence(Instant::now());
        }
        matches!(state.current(), Some(Ok(route)) if Some(route) != in_use)
    }

    /// Records that the server responds on this route, so that new connections begin with it.
    pub fn confirm(&self, in_use: Option<&Route>) {
        let mut state = self.state();
        if let Some(Ok(routes)) = &mut state.result
            && let Some(index) = routes.iter().position(|route| Some(route) == in_use)
        {
            routes.rotate_left(index);
            (state.silence, state.checked, state.turns) = Default::default();
        }
    }

    fn finish(&self, mut result: Result<Vec<Route>, String>) {
        let mut state = self.state();
        state.is_running = false;
        if let (Ok(routes), Some(Ok(known))) = (&mut result, &state.result) {
            // A name server may shuffle its records, which must neither end a turn nor skip one.
            routes.sort_by_key(|route| known.iter().position(|old| old.channel == route.channel).unwrap_or(usize::MAX));
        }
        if result.is_ok() || state.result.is_none() {
            state.result = Some(result);
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
