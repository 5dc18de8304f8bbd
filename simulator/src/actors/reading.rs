//! Programs that read through the production client: they subscribe, query and request, and each result is checked
//! against the committed log.

mod querier;
mod requester;
mod subscriber;

use crate::actors::link_client::LinkClient;
use crate::checkers::checker::Checker;
use crate::context::Context;
use crate::environment::random::Random;
use client::config::{Config, SECOND_NS};
use querier::Querier;
use requester::Requester;
use subscriber::StreamReader;

/// A program of the operator, with a link of its own.
pub struct ReadingClient {
    /// Its link and its wire.
    pub client: LinkClient,
    random: Random,
    /// `None` if the link connects on demand.
    requester: Option<Requester>,
    subscriber: StreamReader,
    querier: Querier,
}

impl ReadingClient {
    /// Creates a program with a session, or one whose link connects on demand.
    pub fn new(mut random: Random, nodes: usize, has_session: bool) -> Self {
        let config = Config {
            members: (1..=nodes).map(|id| format!("node {id}")).collect(),
            is_cluster: nodes > 1,
            recorders: nodes,
            is_shared: !has_session || random.one_in(2),
            connects_on_demand: !has_session,
            timeout_ns: random.between(1, 10) * SECOND_NS,
            reconnect_ns: random.between(1, 10) * SECOND_NS,
            ..Config::default()
        };
        let mut client = LinkClient::new(Random::new(random.next_u64()), config);
        client.wire.detects_corruption = true;
        let (requester, (subscriber, querier)) = (has_session.then(Requester::default), Default::default());
        Self { client, random, requester, subscriber, querier }
    }

    /// Runs the link, and makes the program's next calls. Unless it `is_active`, it only finishes its reads.
    pub fn step(&mut self, context: &mut Context, is_active: bool) {
        let (Self { client, random, requester, subscriber, querier }, now_ns) = (self, context.client_clock_ns());
        if !client.link.is_open() {
            client.link.open(now_ns);
        }
        if let Some(requester) = requester {
            requester.step(&mut client.link, random, context, is_active);
            // After a loss, the program continues from its last ack.
            let has_failed = requester.slot.is_none();
            if let Some(position) = requester.acknowledged.take_if(|_| is_active && (has_failed || random.one_in(100)))
            {
                subscriber.restart_at(position, &mut client.link);
            }
        }
        let slot = requester.as_ref().and_then(|requester| requester.slot);
        subscriber.step(&mut client.link, slot, random, context, is_active);
        querier.step(&mut client.link, slot, random, context, is_active);
        client.step(context, false);
        client.sent.clear();
    }

    /// Describes a read that has not completed since the faults have ended.
    pub fn unsettled(&self, checker: &Checker) -> Option<String> {
        let awaited = self.requester.as_ref().and_then(|requester| requester.unsettled(checker.committed_log()));
        let awaited = awaited.or(self.querier.unsettled());
        let awaited = awaited.or_else(|| self.subscriber.unsettled(&self.client.link, checker.committed_log()))?;
        Some(format!("a reader awaits {awaited}"))
    }

    /// Runs the final checks.
    pub fn check_end(&self, checker: &mut Checker) {
        self.requester.iter().for_each(|requester| requester.check(checker));
    }
}
