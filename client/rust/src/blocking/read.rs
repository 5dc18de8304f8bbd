//! Requests with their replies, and queries.

use super::Client;
use super::publish::Key;
use crate::config::nanoseconds;
use crate::running_read::RunningRead;
use client::reader::tables::{self, Listing, SessionOrders};
use client::reader::{Message, Output, Read, ReadError, Response};
use client::wait::Goal;
use engine::snapshot::WalletBalance;
use std::time::Duration;

impl Client {
    /// Publishes a message like [`Client::publish`], and returns the first reply to it.
    ///
    /// It fails with [`Error::NoResponse`](crate::Error::NoResponse) if there is none `timeout` after the ack. Repeated
    /// with the same `key` in the same session, it publishes nothing and returns the reply to the first request.
    pub fn request(
        &self,
        topic: &str,
        payload: &[u8],
        key: Option<Key>,
        timeout: Duration,
    ) -> Result<Message<'static>, ReadError> {
        let (id, timeout_ns) = (self.link.lock()?.expect_reply(self.slot, topic)?, nanoseconds(timeout));
        let reply = RunningRead { link: self.link.clone(), id };
        let (seq, is_new) = self.publish_once(topic, payload, key)?;
        self.link.lock()?.await_reply(id, seq, is_new, self.link.now_ns());
        match reply.next(Goal::Reply, timeout_ns)? {
            Some(Output::Reply(message)) => Ok(message),
            _ => Err(self.link.lock()?.no_reply_error(id, topic, timeout_ns)),
        }
    }

    /// Returns the session's live orders from a recorder, as of this client's last event or a later one.
    pub fn orders(&self) -> Result<SessionOrders, ReadError> {
        let query = tables::orders_query(&*self.link.lock()?, self.slot)?;
        tables::read_orders(&self.query(query)?)
    }

    /// Returns all instruments from a recorder, each followed by those that have replaced it.
    pub fn instruments(&self) -> Result<Vec<Listing>, ReadError> {
        let query = tables::instruments_query(&*self.link.lock()?, self.slot)?;
        tables::read_instruments(&self.query(query)?)
    }

    /// Returns the wallets of the session's owner from a recorder, after all that the venue has acknowledged.
    pub fn balances(&self) -> Result<Vec<WalletBalance>, ReadError> {
        let query = tables::balances_query(&*self.link.lock()?, self.slot)?;
        tables::read_wallets(&self.query(query)?)
    }

    fn query(&self, query: Read) -> Result<Response, ReadError> {
        match RunningRead::start(&self.link, query)?.output()? {
            Output::Response(response) => Ok(response),
            other => unreachable!("a query has the output {other:?}"),
        }
    }
}
