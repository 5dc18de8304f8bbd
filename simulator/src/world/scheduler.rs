//! Runs a world under production timing. Each actor sleeps until its next timer, message or disk write, as its process
//! would, so idle time costs no steps.

use super::World;
use crate::context::STEP_NS;
use crate::servers::Servers;
use crate::timing::due_or_retry_ns;
use client::config::MS_NS;

/// Range of the interval between a background client's bursts. It sends about 30 commands per second.
const BURST_INTERVAL_NS: (i64, i64) = (MS_NS, 250 * MS_NS);

/// An actor, by its index among those of its kind.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Actor {
    Server(usize),
    Background(usize),
    Link(usize),
}

struct Task {
    actor: Actor,
    /// Start and end of its last duty cycle.
    ran_ns: i64,
    busy_until_ns: i64,
    /// Time of a background client's next commands.
    burst_ns: i64,
}

/// The actors that may have work. Closed links are left out.
pub(super) struct Scheduler(Vec<Task>);

impl Scheduler {
    pub fn new(world: &World) -> Self {
        let mut scheduler = Self(Vec::new());
        (0..world.config.nodes).for_each(|index| scheduler.add(Actor::Server(index)));
        (0..world.clients.len()).for_each(|index| scheduler.add(Actor::Background(index)));
        scheduler
    }

    /// Adds an actor, unless it is present.
    pub fn add(&mut self, actor: Actor) {
        if self.0.iter().all(|task| task.actor != actor) {
            self.0.push(Task { actor, ran_ns: 0, busy_until_ns: 0, burst_ns: 0 });
        }
    }

    /// Iterates over the indexes of the links that may be open.
    pub fn links(&self) -> impl Iterator<Item = usize> {
        self.0.iter().filter_map(|task| if let Actor::Link(index) = task.actor { Some(index) } else { None })
    }

    /// Runs and returns the actor that is due next, or advances time to `limit_ns` if none is due by then.
    pub fn step(&mut self, world: &mut World, limit_ns: i64, generates_commands: bool) -> Option<Actor> {
        self.0.retain(|task| !matches!(task.actor, Actor::Link(index) if world.links[index].is_closed()));
        let (mut next, mut next_ns) = (0, i64::MAX);
        for (index, task) in self.0.iter().enumerate() {
            let due_ns = task.due_ns(world).max(task.busy_until_ns);
            if due_ns < next_ns {
                (next, next_ns) = (index, due_ns);
            }
        }
        world.context.now_ns = world.context.now_ns.max(next_ns.min(limit_ns));
        (next_ns <= world.context.now_ns).then(|| self.0[next].run(world, generates_commands))
    }
}

impl Task {
    fn due_ns(&self, world: &World) -> i64 {
        let context = &world.context;
        match (self.actor, &world.servers) {
            (Actor::Server(_), Servers::Single(host)) => host.due_ns(self.ran_ns, context),
            (Actor::Server(index), Servers::Cluster(cluster)) => cluster.due_ns(index, self.ran_ns, context),
            (Actor::Background(index), _) => {
                due_or_retry_ns(world.clients[index].due_ns(context), self.ran_ns).min(self.burst_ns)
            }
            (Actor::Link(index), _) => world.links[index].due_ns(context),
        }
    }

    fn run(&mut self, world: &mut World, generates_commands: bool) -> Actor {
        let (now_ns, context) = (world.context.now_ns, &mut world.context);
        (self.ran_ns, self.busy_until_ns) = (now_ns, now_ns + context.random.between(STEP_NS.0, STEP_NS.1));
        context.report.steps += 1;
        context.report.mix_into_trace(now_ns as u64);
        match self.actor {
            Actor::Server(index) => {
                let connections = context.network.count();
                context.network.remove_closed(now_ns);
                if context.network.count() < connections {
                    world.servers.wake();
                }
                world.servers.step(index, context);
            }
            Actor::Background(index) => {
                let is_burst_due = now_ns >= self.burst_ns;
                if is_burst_due {
                    self.burst_ns = now_ns + context.random.between(BURST_INTERVAL_NS.0, BURST_INTERVAL_NS.1);
                }
                world.clients[index].step(context, generates_commands && is_burst_due);
            }
            Actor::Link(index) => {
                let client = &mut world.links[index];
                // A client does not repeat a first logon that a single node refuses or interrupts.
                client.wire.is_held = matches!(&world.servers, Servers::Single(host) if !host.accepts_logons(now_ns))
                    && client.awaits_first_logon();
                client.step(context, false);
            }
        }
        world.step_takeover_clients();
        self.actor
    }
}
