//! Conversion of application messages to commands. A message that the engine need not see gets a response from the
//! gateway, which goes through the log like every outbound message.

mod changes;
mod hubs;
mod mass;
mod resends;

use crate::trading::account::{Account, is_name};
use crate::trading::commands::{ENCODE_BUFFER, add_next_in};
use crate::trading::execution::Version;
use crate::trading::field_rules;
use crate::trading::order_fields::*;
use crate::trading::order_tags::*;
use crate::trading::orders::Orders;
use crate::trading::responses::Responder;
use crate::wire::message::Message;
use crate::wire::tags::Tag;
use crate::wire::write::Body;
use engine::command::{Command, ExtendedOrder, NewOrder, OrdType, TimeInForce};
use engine::event::RejectReason;
use engine::extensions::Extensions;
use engine::logic::{EXTENSIONS, ORDER_ADDRESSING};
use engine::{LOGIC_VERSION, encode_order_command};
use gateways::instruments::Instruments;

/// Ids that a response echoes.
const ECHOED_IDS: [Tag; 7] = [
    CL_ORD_ID,
    ORIG_CL_ORD_ID,
    ORD_STATUS_REQ_ID,
    MASS_STATUS_REQ_ID,
    SECURITY_REQ_ID,
    SECURITY_STATUS_REQ_ID,
    ON_BEHALF_OF_COMP_ID,
];

/// Fields of a status request that are logged.
const STATUS_REQUEST_TAGS: [Tag; 5] = [CL_ORD_ID, ORDER_ID, SIDE, SYMBOL, ORD_STATUS_REQ_ID];

/// Encodes commands. Reuses its buffers, so it does not allocate in steady state.
pub struct CommandEncoder {
    command: Vec<u8>,
    /// The extensions of the command that is being encoded.
    extensions: Extensions,
    pub(crate) responder: Responder,
    /// Port of the market data acceptor; 0 for none.
    pub market_port: u16,
    /// The logic version under which the node executes commands.
    pub logic_version: u32,
    /// The next message fills a gap in the client's sequence numbers.
    pub(crate) fills_gap: bool,
    /// A request was for a firm, whose order may still be in flight.
    has_seen_firm: bool,
}

impl CommandEncoder {
    /// Creates an encoder for a client of this FIX version.
    pub fn new(version: Version) -> Self {
        Self {
            command: Vec::new(),
            extensions: Extensions::default(),
            responder: Responder::new(version),
            market_port: 0,
            logic_version: LOGIC_VERSION,
            fills_gap: false,
            has_seen_firm: false,
        }
    }

    /// Returns true if the message depends on the gateway's view of the orders, and so must wait until all earlier
    /// commands are acknowledged.
    pub fn must_wait(&self, message: &Message, orders: &Orders) -> bool {
        let is_checked_by_gateway = self.logic_version < ORDER_ADDRESSING;
        let is_hub = self.has_seen_firm || orders.has_firms() || message.get(ON_BEHALF_OF_COMP_ID).is_some();
        self.may_be_copy(message)
            || (is_hub && hubs::is_owner_uncertain(message, orders))
            || match message.kind() {
                MASS_STATUS_REQUEST => true,
                MASS_CANCEL_REQUEST => {
                    message.get(ON_BEHALF_OF_COMP_ID).is_some() || message.get(ACCOUNT).is_some_and(is_name)
                }
                CANCEL_REQUEST => is_checked_by_gateway || !changes::account_matches(message, orders),
                REPLACE_REQUEST => {
                    is_checked_by_gateway
                        || changes::needs_order(message, orders)
                        || changes::has_other_account_name(message, orders)
                }
                _ => false,
            }
    }

    /// Encodes a validated application message, and calls `send` with each resulting command, at least once. `next_in`
    /// is the client's next sequence number, and `orders` reflects the session's events so far. See
    /// [`CommandEncoder::must_wait`].
    pub fn encode(
        &mut self,
        message: &Message,
        next_in: u64,
        orders: &Orders,
        instruments: &Instruments,
        send: &mut impl FnMut(&[u8]),
    ) {
        let firm = hubs::acting_firm(message, orders);
        self.has_seen_firm |= firm.is_some();
        self.responder.begin(message);
        if let Some(firm) = firm.filter(|_| message.get(ON_BEHALF_OF_COMP_ID).is_none()) {
            self.responder.deliver_to(message, firm);
        }
        if message.kind() == TRADING_SESSION_STATUS_REQUEST {
            return send(self.responder.session_status(message, next_in, instruments));
        }
        self.responder.read_echo(message);
        if let Some(error) = ECHOED_IDS.iter().find_map(|tag| optional_id(message, *tag).err()) {
            return send(self.responder.reject_request(message, &error, next_in));
        }
        if self.may_be_copy(message)
            && let Some(response) = self.respond_to_copy(message, next_in, orders, instruments)
        {
            return send(response);
        }
        // A list by product or security type has a reject of its own, SecurityRequestResult (560).
        let is_unsupported_list_type = || {
            message.kind() == SECURITY_LIST_REQUEST
                && !matches!(message.get(SECURITY_LIST_REQUEST_TYPE), Some(b"0" | b"4"))
        };
        if let Err(field) = field_rules::check(message)
            && !is_unsupported_list_type()
        {
            return send(self.responder.reject_request(message, &RequestError::Unsupported(field), next_in));
        }
        self.extensions = Extensions::default();
        let encoded = match message.kind() {
            NEW_ORDER => self.new_order(message, next_in, orders, instruments),
            CANCEL_REQUEST => self.cancel(message, next_in, orders, instruments),
            REPLACE_REQUEST => self.replace(message, next_in, orders, instruments),
            MASS_CANCEL_REQUEST => self.mass_cancel(message, next_in, orders, instruments),
            STATUS_REQUEST => {
                return send(
                    self.responder
                        .status_request(&STATUS_REQUEST_TAGS.map(|tag| (tag, echoable(message, tag))), next_in),
                );
            }
            MASS_STATUS_REQUEST => return self.mass_status(message, next_in, orders, instruments, send),
            SECURITY_LIST_REQUEST => return self.responder.list(message, next_in, instruments, send),
            SECURITY_STATUS_REQUEST => return send(self.responder.security_status(message, next_in, instruments)),
            MARKET_DATA_REQUEST if self.market_port > 0 => {
                let destination = format!("market data is served on port {} of this gateway", self.market_port);
                return send(self.responder.redirect(message, &destination, next_in));
            }
            _ => return send(self.responder.unsupported(message, next_in)),
        };
        match encoded {
            Ok(()) => {
                self.command.extend_from_slice(self.responder.echo());
                send(&self.command);
            }
            Err(error) => send(self.responder.reject_request(message, &error, next_in)),
        }
    }

    fn new_order(
        &mut self,
        message: &Message,
        next_in: u64,
        orders: &Orders,
        instruments: &Instruments,
    ) -> Result<(), RequestError> {
        let id = required_id(message, CL_ORD_ID)?;
        let instrument = instrument_of(message, instruments)?;
        let (ord_type, time_in_force) = (ord_type_of(message)?, time_in_force_of(message)?);
        if matches!(time_in_force, TimeInForce::AtTheOpening | TimeInForce::AtTheClose) && ord_type != OrdType::Limit {
            let text = "an order for an auction must be a limit order";
            return Err(RequestError::Invalid(RejectReason::InvalidTimeInForce, text));
        }
        for (tag, is_needed) in [
            (PRICE, matches!(ord_type, OrdType::Limit | OrdType::StopLimit)),
            (STOP_PX, matches!(ord_type, OrdType::Stop | OrdType::StopLimit)),
            (EXPIRE_TIME, time_in_force == TimeInForce::GoodTillDate && message.get(EXPIRE_DATE).is_none()),
        ] {
            if is_needed && message.get(tag).is_none() {
                return Err(RequestError::Missing(tag));
            }
        }
        let order = NewOrder {
            cl_ord_id: orders.engine_id(message.get(ON_BEHALF_OF_COMP_ID), id),
            price: increments_of(message, PRICE, instrument.tick_size)?,
            quantity: required_increments(message, ORDER_QTY, instrument.lot_size)?,
            instrument: instrument.id,
            account: Account::of(message)?.map_or(0, |account| self.state_account(account)),
            side: side_of(message)?,
            ord_type,
            time_in_force,
        };
        let attributes = attributes_of(message, instrument)?;
        self.write(&ExtendedOrder { order, attributes }.into(), next_in, &[(CL_ORD_ID, id)]);
        Ok(())
    }

    /// Returns the value of the command's account field, and attaches the name if the account has one.
    fn state_account(&mut self, account: Account) -> u32 {
        self.extensions.account = account.name;
        account.number
    }

    /// Encodes an order command, followed by `next_in`, its extensions, the routing fields and `fix_fields`.
    fn write(&mut self, command: &Command, next_in: u64, fix_fields: &[(Tag, &[u8])]) {
        let mut buffer = ENCODE_BUFFER;
        let length = encode_order_command(command, &mut buffer);
        self.command.clear();
        self.command.extend_from_slice(&buffer[..length]);
        add_next_in(&mut self.command, next_in);
        if self.logic_version >= EXTENSIONS {
            self.extensions.append_to(&mut self.command);
        }
        let mut body = Body::new(&mut self.command);
        body.fields(self.responder.route());
        fix_fields.iter().for_each(|(tag, value)| body.field(*tag, value));
    }
}
