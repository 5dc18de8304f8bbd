//! The steps of a controlled world under production timing.

use super::ControlledWorld;
use crate::environment::random::Random;
use crate::faults::Fault;
use crate::host::Host;
use crate::timeline::Entry;
use crate::world::fault_schedule::{FaultSchedule, ScheduledFault, Trigger};
use crate::world::scheduler::{Actor, Scheduler};

/// The state that only production timing needs.
pub(super) struct Production {
    pub scheduler: Scheduler,
    pub faults: FaultSchedule,
}

impl ControlledWorld {
    /// Runs the next actor or fault, or advances time to `limit_ns` or the alarm if that comes first. Under fast timing
    /// it runs one step, whatever the limit.
    pub fn step_to(&mut self, limit_ns: i64, has_faults: bool) {
        let Some(Production { scheduler, faults }) = &mut self.production else { return self.step(has_faults) };
        let (world, next) = (&mut self.world, faults.next);
        world.servers.show_journals(&mut world.context);
        let origin_ns = world.now_ns() - world.context.client_clock_ns();
        let limit_ns = limit_ns.min(origin_ns + next.latest_ns).min(self.alarm.map_or(i64::MAX, |alarm| alarm.at_ns));
        let limit_ns = self.guest.as_ref().map_or(limit_ns, |guest| limit_ns.min(guest.due_ns(&world.context)));
        let blocks = world.servers.log().len();
        let actor = scheduler.step(world, limit_ns, has_faults);
        self.guest.iter_mut().for_each(|guest| guest.step(&mut world.context));
        let hits_guest = self.guest.as_ref().is_some_and(|guest| guest.unsettled().is_some())
            && world.now_ns() >= origin_ns + next.earliest_ns
            && (next.trigger == Some(Trigger::Sent) || world.servers.log().len() > blocks);
        let victim = match (next.trigger, actor) {
            _ if world.now_ns() < origin_ns + next.earliest_ns => None,
            (Some(Trigger::Sent), Some(Actor::Link(client))) if !world.links[client].sent.is_empty() => Some(client),
            (Some(Trigger::Committed), _) if world.servers.log().len() > blocks => {
                scheduler.links().find(|client| world.links[*client].awaits_committed(&world.context.checker))
            }
            _ => None,
        };
        let is_due = victim.is_some() || hits_guest || world.now_ns() >= origin_ns + next.latest_ns;
        let due = is_due.then(|| (faults.pop(), Vec::from_iter(scheduler.links())));
        match actor {
            Some(Actor::Link(client)) => self.observe(client),
            Some(Actor::Server(_)) => self.observe_leader(),
            _ => {}
        }
        self.observe_publishers();
        if let Some((scheduled, clients)) = due.filter(|_| has_faults && self.is_selected(next.number)) {
            self.inject_scheduled(scheduled, victim, &clients);
        }
        self.renew_held();
    }

    /// Injects a fault. One of a connection hits `victim`, whose command has triggered it, or any of the open
    /// `clients`.
    fn inject_scheduled(&mut self, scheduled: ScheduledFault, victim: Option<usize>, clients: &[usize]) {
        let ScheduledFault { number, fault, duration_ns, seed, .. } = scheduled;
        // The guest and the services share the faults without a kind.
        if let (None, Some(guest)) = (fault, &mut self.guest)
            && (self.alarm.is_none() || number.is_multiple_of(2))
        {
            return guest.on_fault(number, seed);
        }
        let Some(fault) = fault else { return self.service_fault = self.alarm.and(Some((number, seed))) };
        // A client does not repeat a first logon that a single node refuses or interrupts.
        if self.world.config.nodes == 1 && clients.iter().any(|client| self.world.links[*client].awaits_first_logon()) {
            return;
        }
        self.schedule = Random::new(seed);
        let member = self.choose_member(fault);
        self.injected.push((number, fault));
        self.timeline.push(self.world.now_ns(), Entry::Fault(number, fault, member));
        // A client that only waits for fills triggers nothing, but must have outages too.
        let victim = victim.filter(|_| !matches!(fault, Fault::Cut | Fault::SlowConsumer) || self.schedule.one_in(4));
        match (fault, victim.or_else(|| self.schedule.pick(clients))) {
            (
                Fault::Cut | Fault::Reconnect | Fault::SlowConsumer | Fault::Corrupt | Fault::DuplicateCommand,
                Some(client),
            ) => self.world.inject_into_link(fault, client, duration_ns),
            _ => self.world.inject_for((fault, member), duration_ns),
        }
        self.wake_servers();
    }

    /// Lets the servers react to a fault, or to its end.
    pub(super) fn wake_servers(&mut self) {
        if self.production.is_some() {
            self.world.servers.wake();
        }
    }
}
