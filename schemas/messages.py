"""Generated from seriatim.sbeir by `python -m seriatim.schemas.generate`; do not edit. Schema 5301, version 8."""

import decimal
from collections.abc import Mapping
from enum import IntEnum, IntFlag

from seriatim.schemas.runtime import (
    INT8,
    INT32,
    INT64,
    UINT8,
    UINT16,
    UINT32,
    UINT64,
    Buffer,
    Bytes,
    Composite,
    Enumeration,
    Field,
    Flags,
    Message,
    Nested,
    Optional,
    Schema,
    Text,
    VarBytes,
    VarText,
)

__all__ = [
    "SCHEMA",
    "TEMPLATES",
    "Accepted",
    "AcceptedExtended",
    "AccountName",
    "Administered",
    "AmendInstrument",
    "Amount",
    "AssignCalendar",
    "AssignToUser",
    "AssignedKind",
    "AuctionResult",
    "AwaitReplies",
    "BlockHeader",
    "Boolean",
    "BustTrade",
    "CancelOn",
    "CancelOrder",
    "CancelOrderExtended",
    "CancelReason",
    "Cancelled",
    "Challenge",
    "ChangeSetting",
    "CheckpointRequest",
    "Claim",
    "ClearSchedule",
    "CloseSession",
    "Command",
    "ConfigureSession",
    "Connect",
    "CopyTo",
    "CustomerAction",
    "Decimal",
    "DefineAsset",
    "DefineFundedInstrument",
    "DefineInstrument",
    "DelistInstrument",
    "Deposit",
    "Disconnect",
    "DraftCalendarOffset",
    "DraftCalendarPhase",
    "DropCopy",
    "Durability",
    "EntryType",
    "Event",
    "EventFlags",
    "EventRecord",
    "EventsMissed",
    "EventsRequest",
    "ExecInst",
    "FeedLag",
    "Filled",
    "FixSessionsRequest",
    "FollowContent",
    "FollowEnd",
    "FollowEnded",
    "FollowPosition",
    "FollowRequest",
    "FundsChunk",
    "FundsRequest",
    "GatewaySessionsRequest",
    "GrantSessions",
    "GrantTopic",
    "Heartbeat",
    "Indicative",
    "InstrumentDefined",
    "InstrumentListed",
    "Instruments",
    "InstrumentsOptions",
    "InstrumentsRequest",
    "IssueKey",
    "KnownBusts",
    "Leadership",
    "LevelChanged",
    "Liquidity",
    "ListClient",
    "ListUser",
    "Logoff",
    "Logon",
    "ManageService",
    "MarketFlags",
    "MarketPacket",
    "MarketPhase",
    "MarketRequest",
    "MarketRequestEnd",
    "MarketRequestEnded",
    "MarketRequestKind",
    "MassCancel",
    "MassCancelResponse",
    "MassCancelled",
    "MemberAddresses",
    "MemberRole",
    "MemberStatus",
    "MessageHeader",
    "MissedReason",
    "NameAccount",
    "NamedSessions",
    "NamedSessionsRequest",
    "NewOrder",
    "NewOrderExtended",
    "OpenEpoch",
    "OpenSession",
    "OptionalSide",
    "OrdType",
    "OrderAdded",
    "OrderDeleted",
    "OrderExecuted",
    "OrderReduced",
    "OrderRefreshed",
    "OrderReplaced",
    "OrdersRequest",
    "Origin",
    "Outcome",
    "OutcomeKind",
    "OwnersRequest",
    "OwnersSubject",
    "PhaseChanged",
    "Publish",
    "QueryOutcome",
    "RaftKind",
    "RaftMessage",
    "ReduceOrder",
    "Reduced",
    "Refreshed",
    "RefusalReason",
    "Refused",
    "RejectReason",
    "Rejected",
    "ReplaceOrder",
    "ReplaceOrderExtended",
    "Replaced",
    "RepliesRequest",
    "Reply",
    "ReportAggressor",
    "ReportExecution",
    "ReportTrade",
    "Resend",
    "RevokeKey",
    "RiskScope",
    "Roles",
    "SchedulePhase",
    "SelfTradePrevention",
    "Sequenced",
    "ServiceAction",
    "ServiceFailure",
    "ServiceMark",
    "ServiceSettled",
    "ServiceStarted",
    "ServiceState",
    "ServicesRequest",
    "SessionCheckpoint",
    "SessionClosed",
    "SessionEnd",
    "SessionEvents",
    "SessionOpened",
    "SessionOrders",
    "SetCalendar",
    "SetCustomerStatus",
    "SetFees",
    "SetHalt",
    "SetInstrumentRules",
    "SetInstrumentRulesExtended",
    "SetKillSwitch",
    "SetLastPrice",
    "SetLimits",
    "SetNumbers",
    "SetPhase",
    "SetPosition",
    "SetUserStatus",
    "SettleWithdrawal",
    "Side",
    "SnapshotPacket",
    "StateQuery",
    "StateReport",
    "StatementRequest",
    "Statistics",
    "Throttle",
    "Tick",
    "TimeInForce",
    "ToAccountName",
    "TopicRight",
    "TradeBroken",
    "TradeBusted",
    "TradeKind",
    "Traded",
    "TradingPhase",
    "Transfer",
    "Triggered",
    "Uncrossed",
    "UserAction",
    "Withdraw",
    "decode",
]


class MessageHeader(Composite, block_length=8):
    """SBE header of every message: its template and the length of its root block."""

    __slots__ = ()

    block_length = Field(UINT16, at=0)
    template_id = Field(UINT16, at=2)
    schema_id = Field(UINT16, at=4)
    version = Field(UINT16, at=6)

    def __init__(self, *, block_length: int, template_id: int, schema_id: int, version: int) -> None:
        self._build(block_length, template_id, schema_id, version)


SCHEMA = Schema(id=5301, version=8, header=MessageHeader)


class EventFlags(IntFlag):
    """EventFlags."""

    LAST = 1 << 0  # the command's last event for this session
    REPEATED = 1 << 1  # the response to a resent command


class Durability(IntEnum):
    """Guarantee that holds when an event is published."""

    RELAXED = 1  # sequenced; written to the journal afterwards
    FSYNC = 2  # committed to this node's disk
    QUORUM = 3  # committed by a majority


class EntryType(IntEnum):
    """Content of a log entry."""

    BLOCK = 1  # sequenced frames
    EMPTY = 2  # no content: a new leader's first entry
    MEMBERSHIP = 3


class Side(IntEnum):
    """FIX Side (54)."""

    BUY = 1
    SELL = 2


class OrdType(IntEnum):
    """FIX OrdType (40)."""

    MARKET = 1
    LIMIT = 2
    STOP = 3  # becomes a market order once its stop price has traded
    STOP_LIMIT = 4  # becomes a limit order once its stop price has traded


class TimeInForce(IntEnum):
    """FIX TimeInForce (59)."""

    DAY = 0  # until its instrument closes
    GOOD_TILL_CANCEL = 1
    AT_THE_OPENING = 2  # only in the opening auction
    IMMEDIATE_OR_CANCEL = 3
    FILL_OR_KILL = 4
    GOOD_TILL_DATE = 6  # until its expireTime
    AT_THE_CLOSE = 7  # only in the closing auction


class OptionalSide(IntEnum):
    """FIX Side (54), or both sides."""

    BOTH = 0
    BUY = 1
    SELL = 2


class ExecInst(IntFlag):
    """FIX ExecInst (18)."""

    POST_ONLY = 1 << 0  # rejected if it would trade on entry


class SelfTradePrevention(IntEnum):
    """FIX SelfMatchPreventionInstruction (2964): the action on a self-trade. The taker's value applies."""

    NONE = 0  # the orders trade
    CANCEL_NEWEST = 1  # the taker's remainder is cancelled
    CANCEL_OLDEST = 2  # the maker is cancelled
    CANCEL_BOTH = 3
    DECREMENT = 4  # both are reduced by the quantity that would have traded


class CancelOn(IntFlag):
    """Conditions on which all orders of a session are cancelled."""

    DISCONNECT = 1 << 0  # the client disconnects, or is replaced by a new logon
    LOGOFF = 1 << 1
    UNCONFIRMED_LOGON = 1 << 2  # the grace period ends at the next ConfigureSession, not at a logon
    KEEP_GOOD_TILL = 1 << 3  # GoodTillCancel and GoodTillDate orders are exempt


class Boolean(IntEnum):
    """Boolean."""

    FALSE = 0
    TRUE = 1


class RefusalReason(IntEnum):
    """Reason for which the sequencer did not append a command to the log."""

    GAP = 1  # the command number is above the expected one; no number was consumed
    NUMBER_REUSED = 2  # the command number was already used with a different body
    OUTCOME_FORGOTTEN = 3  # the client has already acknowledged this command number
    STALE_EPOCH = 4  # the session has since logged on elsewhere
    NOT_LOGGED_ON = 5
    WINDOW_FULL = 6  # too many commands are awaiting a response
    BAD_CRC = 7
    BAD_FRAME = 8  # the bytes are not a command frame
    TOO_LONG = 9
    LOGON_DENIED = 10  # the proof does not match the challenge
    UNKNOWN_SESSION = 11
    INTAKE_STOPPED = 12  # the journal cannot be written; see the node's log
    UNSUPPORTED_VERSION = 13  # the client uses a different protocol version
    TOO_MANY_SESSIONS = 14
    SESSION_EXPIRED = 15  # the session was detached for too long; its id is never reused
    ANOTHER_USERS = 16  # the session belongs to another user
    SHARE_USED = 17  # the user has used up its quota of sessions
    SESSION_IN_USE = 18  # another client is logged on to the session, and this logon yields
    NOT_FOR_OTHERS = 19  # the user may not log on on behalf of others, or of this user
    USER_DISABLED = 20  # the user is disabled or was removed from the user list
    USER_NOT_LISTED = 21  # the node accepts only users in its user list
    NOT_LEADER = 22  # this member of the cluster is not the leader
    RESTORED = 23  # the journal was restored from a backup that ends before the client's position
    CREDENTIAL_REVOKED = 24  # the cluster has revoked an API key or FIX client that the logon names


class OutcomeKind(IntEnum):
    """Final outcome of a command."""

    ACCEPTED = 1
    REJECTED = 2
    NOT_EXECUTED = 3  # a QueryOutcome consumed its number, so it will never be executed
    FORGOTTEN = 4  # already acknowledged by the client; see the event log


class Roles(IntFlag):
    """Permissions of a user."""

    TRADE = 1 << 0  # enter its own orders
    ADMINISTER = 1 << 1  # manage instruments, phases and limits
    OBSERVE = 1 << 2  # follow the events of all sessions
    GATEWAY = 1 << 3  # log on on behalf of others
    PUBLISH = 1 << 4  # publish messages
    TREASURY = 1 << 5  # deposit, withdraw and transfer funds
    TOPICS = 1 << 6  # use the topics that are listed for the user


class SessionEnd(IntEnum):
    """SessionEnd."""

    LOGOFF = 1
    DISCONNECTED = 2
    REPLACED = 3  # by a new logon
    EXPIRED = 4  # detached for too long; the session has ended for good
    USER_DISABLED = 5  # its user was disabled; appears only in the log


class AssignedKind(IntEnum):
    """Kind of id that can be assigned to a user."""

    ACCOUNT = 1
    SELF_TRADE_GROUP = 2


class RejectReason(IntEnum):
    """Reason for which the engine rejected a sequenced command."""

    NONE = 0  # the command was not rejected
    MALFORMED = 1  # the message is malformed; check the sender's encoder
    UNKNOWN_COMMAND = 2  # the command is not supported; the venue runs an older release or logic version
    UNKNOWN_INSTRUMENT = 3  # the instrument is not defined
    INVALID_SIDE = 4  # the side must be buy or sell
    INVALID_ORD_TYPE = 5  # the order type is not supported
    INVALID_TIME_IN_FORCE = 6  # the time in force is not supported
    INVALID_PRICE = 7  # the price is missing, zero, negative or too large, or is not allowed for this order type
    INVALID_QUANTITY = 8  # the quantity is zero, negative or too large
    DUPLICATE_CL_ORD_ID = 9  # the client order id is in use by a live order of this session; choose another
    UNKNOWN_ORDER = 10  # the session has no live order with this id; it was filled, cancelled or never accepted
    QUANTITY_NOT_ABOVE_FILLED = 11  # the new quantity must be greater than the filled quantity
    # an instrument with this id is already defined with a different symbol, tick size, lot size or assets
    INSTRUMENT_EXISTS = 12
    INVALID_INSTRUMENT = 13  # the instrument id, symbol, tick size or lot size is out of range
    BOOK_FULL = 14  # the venue has reached its limit of live orders
    SKIPPED = 15  # an operator skipped the command because its execution failed
    INVALID_CL_ORD_ID = 16  # the client order id must be at least 1
    # the user lacks the required role: trade for orders, administer for operator commands, publish for messages,
    # treasury for transfers
    NOT_ALLOWED = 17
    INVALID_STOP_PRICE = 18  # the stop price is missing or out of range, or the order is not a stop order
    # the display quantity is out of range or below 1/1000 of the order quantity, or the order cannot rest
    INVALID_DISPLAY_QUANTITY = 19
    # the minimum quantity is out of range, or is not allowed, as on stop and fill-or-kill orders
    INVALID_MINIMUM_QUANTITY = 20
    INVALID_EXPIRE_TIME = 21  # the expire time is missing or in the past, or the order is not good-till-date
    # an execution instruction or the self-trade prevention mode is unknown or not valid for this order
    INVALID_INSTRUCTIONS = 22
    WOULD_TRADE = 23  # the post-only order would have traded on entry
    WRONG_PHASE = 24  # the request is not allowed in the instrument's current trading phase
    OUTSIDE_PRICE_BAND = 25  # a price is outside the instrument's price band
    OUTSIDE_COLLAR = 26  # the price is outside the instrument's collar around the last or reference price
    QUANTITY_ABOVE_MAXIMUM = 27  # the quantity exceeds the maximum order quantity
    VALUE_ABOVE_MAXIMUM = 28  # price times quantity exceeds the maximum order value
    TOO_MANY_OPEN_ORDERS = 29  # the session or account has reached its limit of open orders
    POSITION_ABOVE_MAXIMUM = 30  # the session or account could exceed its position limit if its open orders were filled
    RATE_EXCEEDED = 31  # the session or account has exceeded its order rate limit; wait and retry
    KILLED = 32  # the kill switch of the session or account is engaged; an operator can release it
    UNKNOWN_TRADE = 33  # the trade is unknown, too old or already busted
    # the trading phase is unknown, its time is in the past, or its interval is shorter than one second
    INVALID_PHASE = 34
    # a rule is out of range, a minimum is above its maximum, or the price band's lower limit is above its upper
    # limit
    INVALID_RULES = 35
    # a value or id is out of range, cancel-on-disconnect is set for an account, or a grace period is set without
    # cancel-on-disconnect
    INVALID_LIMITS = 36
    SCHEDULE_FULL = 37  # the instrument has reached its limit of scheduled phases; clear its schedule first
    UNKNOWN_SESSION = 38  # no session with this id was ever opened
    TOO_MANY_LIMITS = 39  # the maximum number of sessions and accounts with risk limits has been reached
    ANOTHER_USERS = 40  # the account or self-trade group belongs to another user
    SHARE_USED = 41  # the user has used up its quota of live orders, or of drop copies of the session
    HALTED = 42  # the instrument is halted until an operator or its schedule lifts the halt
    KEY_REUSED = 43  # the session has already used this idempotency key for a different command
    TOO_MANY_KEYS = 44  # the venue's limit or the user's quota of idempotency keys has been reached
    CL_ORD_ID_MISMATCH = 45  # the order with this order id has a different client order id
    INSTRUMENT_MISMATCH = 46  # the instrument does not match the order's
    SIDE_MISMATCH = 47  # the side does not match the order's
    TERMS_MISMATCH = 48  # a replace can change only price and quantity; cancel the order and send a new one
    DUPLICATE_SYMBOL = 49  # another instrument already has this symbol
    USER_DISABLED = 50  # the user is disabled or was removed from the user list; an operator can enable it
    INVALID_USER = 51  # the command needs a valid action, and either a user or a tenant's session
    INVALID_CALENDAR = 52  # the calendar is invalid or exceeds a limit, or another session has started a draft
    UNKNOWN_CALENDAR = 53  # no calendar has this name
    INSTRUMENT_DELISTED = 60  # the instrument has been delisted
    # the instrument's symbol, tick size or lot size has changed; fetch its new terms, and send a new command
    INSTRUMENT_AMENDED = 61
    # the new id is not above the old one, a size is too far from an earlier one, or the instrument was amended too
    # often
    INVALID_AMENDMENT = 62
    INSUFFICIENT_FUNDS = 63  # insufficient funds; reduce the size, cancel open orders or deposit more
    UNKNOWN_ASSET = 64  # the asset is not defined; check its name, or define it first
    # an asset needs a valid name and 0 to 18 decimals that never change, base and quote must differ, and at most
    # 4,096 assets can exist
    INVALID_ASSET = 65
    # a lot must be whole base units, and tick size times lot size whole quote units of at most five significant
    # digits, each within the maximum supply
    INEXACT_SIZES = 66
    # fees need a funded instrument or an owner, rates within a cap of at most 10%, and a taker rate of at least 0;
    # the number of owners' rates is limited
    INVALID_FEES = 67
    # an instrument with live orders cannot be funded or change its fee cap; cancel its orders first
    INSTRUMENT_HAS_ORDERS = 68
    # the owner is unknown, ambiguous, removed, locked or closed, its name or account is not valid, or the transfer
    # names the same wallet twice
    INVALID_OWNER = 69
    # the amount must be positive, within the asset's maximum supply, and have no more decimals than the asset
    INVALID_AMOUNT = 70
    SUPPLY_EXCEEDED = 71  # the deposit or bust would take a balance beyond the asset's maximum supply
    OWNER_IN_DEFICIT = 72  # a bust has left a wallet of this owner in deficit; cancel its orders or deposit funds first
    TOO_MANY_WALLETS = 73  # the venue has reached its limit of wallets; use an existing account
    # a source needs a name of 1 to 16 visible ASCII characters and numbers from 1, and at most 256 sources can
    # exist
    INVALID_SOURCE = 74
    TRANSFER_GAP = 75  # the number is above the source's next one; send the missing transfers first
    TRANSFER_NUMBER_REUSED = 76  # the source has already used this number for a different transfer; use its next number
    TRANSFER_TOO_OLD = 77  # the source used this number too long ago to repeat its result; look it up in the journal
    UNKNOWN_WITHDRAWAL = 78  # the source has no pending withdrawal with this number; it was settled or never accepted
    TOO_MANY_WITHDRAWALS = 79  # the venue has reached its limit of pending withdrawals; settle some first
    UNKNOWN_CUSTOMER = 80  # no customer has this name; check it, or open the customer first
    CUSTOMER_CLOSED = 81  # the customer is closed for good; open one with another name
    NAME_IN_USE = 82  # the name belongs to a user who is no customer; choose another
    CUSTOMER_FROZEN = 83  # the customer is frozen; an operator can unfreeze it
    CUSTOMER_NOT_EMPTY = 84  # the customer has funds, a deficit or live orders; cancel and pay out first
    # the key was revoked, or issued with another customer or other settings, or a rate exceeds 999,999; create a
    # new key
    INVALID_KEY = 85
    UNKNOWN_KEY = 86  # the customer has no such key; check the name and the hash
    # the customer has 256 keys, or the venue has reached its limit of customers, keys or clients
    TOO_MANY_CUSTOMERS = 87
    QUANTITY_BELOW_MINIMUM = 90  # the quantity or the display quantity is below the instrument's minimum order quantity
    # price times the quantity or the display quantity is below the instrument's minimum order value
    VALUE_BELOW_MINIMUM = 91
    TOO_MANY_ACCOUNTS = 95  # no account number is available for a new name of this owner; use an existing account
    # the service's user lacks a role or a right for this output, or another service has reserved the reply; the
    # service sends it again
    OUTPUT_NOT_ALLOWED = 96
    # a service has reserved the replies on this topic, or the recipient is a service that has not used it
    TOPIC_RESERVED = 97
    SERVICE_CONFLICT = 98  # the request does not fit the service's present state; see `seriatim service list`
    TOO_MANY_SERVICES = 99  # the user has 1,024 services, or the service reserves more than 256 topics


class Liquidity(IntEnum):
    """FIX LastLiquidityInd (851)."""

    ADDED = 1
    REMOVED = 2
    AUCTION = 4  # traded in an uncross


class CancelReason(IntEnum):
    """Reason for which all or part of an order was cancelled."""

    REQUESTED = 1  # requested by a cancel, a mass cancel, or a reduce of the whole remainder
    UNFILLED = 2  # the remainder could not be filled immediately
    EXPIRED = 3  # the order has expired
    SELF_TRADE = 4  # cancelled by self-trade prevention
    MINIMUM_NOT_MET = 5  # the minimum quantity could not be filled
    DAY_ENDED = 6  # the instrument has closed
    DISCONNECTED = 7  # the session has disconnected
    LOGGED_OFF = 8  # the session has logged off
    KILL_SWITCH = 9  # the kill switch of the session or account is engaged
    COLLAR = 10  # the remainder would have traded outside the price collar
    VALUE_ABOVE_MAXIMUM = 11  # the market order would have exceeded the maximum order value
    AUCTION_ENDED = 12  # the auction has ended
    INSTRUMENT_DELISTED = 20  # the instrument has been delisted
    INSTRUMENT_AMENDED = 21  # the instrument's symbol, tick size or lot size has changed
    EXECUTED = 22  # the quantity was executed in a reported trade
    INSUFFICIENT_FUNDS = 23  # insufficient funds when the stop order was triggered, or after a trade bust


class MassCancelResponse(IntEnum):
    """FIX MassActionResponse (1375)."""

    ACCEPTED = 1  # more cancels follow
    COMPLETED = 2


class Decimal(Composite, block_length=9):
    """Mantissa × 10^exponent."""

    __slots__ = ()

    mantissa = Field(INT64, at=0)
    exponent = Field(INT8, at=8)

    def __init__(self, *, mantissa: int, exponent: int) -> None:
        self._build(mantissa, exponent)


class TradingPhase(IntEnum):
    """Trading phase of an instrument; FIX TradingSessionSubID (625)."""

    CLOSED = 1  # cancels only; Day orders have been cancelled
    PRE_OPEN = 2  # orders are accepted but do not match
    OPENING_AUCTION = 3  # like PreOpen; ends with an uncross
    CONTINUOUS = 4  # orders match on arrival
    HALT = 5  # cancels only
    CLOSING_AUCTION = 6  # like OpeningAuction


class MissedReason(IntEnum):
    """Reason for which a client cannot recover events of its session."""

    NO_RECORDER = 1  # no recorder responded
    REFUSED = 2  # the recorder refused this client; see the client's log
    GONE = 3  # the event log does not reach back that far
    TAKEN_BACK = 4  # the events were delivered, then rolled back by a crash of a relaxed node
    COPIES = 5  # drop copies that were due while this session was detached
    NOT_POLLED = 6  # the program kept calling without polling, and the client ran out of space


class RiskScope(IntEnum):
    """Subject of risk limits."""

    SESSION = 1
    ACCOUNT = 2  # across all sessions


class FollowContent(IntEnum):
    """Stream that a follower subscribes to."""

    ORDER = 1  # blocks of the journal
    EVENTS = 2  # records of the event log


class FollowEnd(IntEnum):
    """Reason for which a follower's stream has ended."""

    DENIED = 1  # the proof does not match the challenge
    UNSUPPORTED_VERSION = 2
    TOO_MANY = 3  # the limit of followers has been reached
    GONE = 4  # the position was truncated; seq is the first available
    REWOUND = 5  # the preceding seq was lost in a crash; rewind to seq
    STOPPING = 6  # the recorder is stopping
    FAILED = 7  # the log or journal cannot be read; see the recorder's log
    NOT_ALLOWED = 8  # the user lacks the required role
    OTHER_JOURNAL = 9  # this recorder's journal is not the one followed before
    COMPLETE = 10  # everything requested has been sent


class MarketRequestKind(IntEnum):
    """Subject of a receiver's request."""

    MESSAGES = 1  # a retransmission of market data messages
    SNAPSHOT = 2


class MarketRequestEnd(IntEnum):
    """Reason for which the response to a request has ended."""

    DONE = 1
    NOT_YET = 2  # those message numbers have not been assigned yet
    GONE = 3  # the log does not reach back that far; use a snapshot
    TOO_MUCH = 4  # too many messages or requests at once
    UNSUPPORTED_VERSION = 5
    FAILED = 6  # the log cannot be read; see the publisher's log


class MarketFlags(IntFlag):
    """MarketFlags."""

    END_OF_EVENT = 1 << 0  # the command's last market data message; books are consistent after it
    AUCTION = 1 << 1  # traded in an auction
    RETIRED = 1 << 2  # in MarketPhase: the instrument was delisted, or continues under another id


class UserAction(IntEnum):
    """A change of a user's status."""

    DISABLE = 1  # ends the user's logons and refuses new ones; live orders remain
    ENABLE = 2  # lifts Disable, Kill and removal from the user list
    KILL = 3  # cancels live orders and rejects new ones; logons remain
    RELEASE = 4  # lifts Kill only


class RaftKind(IntEnum):
    """Kind of a Raft message."""

    APPEND = 1
    APPEND_RESPONSE = 2
    HEARTBEAT = 3
    HEARTBEAT_RESPONSE = 4
    PRE_VOTE = 5
    PRE_VOTE_RESPONSE = 6
    VOTE = 7
    VOTE_RESPONSE = 8
    TRANSFER_VOTE = 9  # a Vote that the leader asked for, so its lease does not apply
    TIMEOUT_NOW = 10  # the leader hands over to the receiver
    CATCH_UP = 11  # the leader's memory begins after this index, so the receiver must copy segments
    SALVAGED = 12  # carries the block after index, from a damaged write-ahead log


class MemberRole(IntEnum):
    """Role of a member in its cluster."""

    FOLLOWER = 1
    CANDIDATE = 2
    LEADER = 3


class TradeKind(IntEnum):
    """Origin of a trade. All kinds but Matched are reported trades."""

    MATCHED = 0  # matched by this engine
    HIDDEN = 1  # against an order that was not displayed
    ICEBERG = 2  # against an iceberg, beyond its displayed quantity
    AUCTION = 3  # in an auction or a cross
    OTHER = 4


class Amount(Composite, block_length=17):
    """(high × 2^64 + low) × 10^exponent, in whole assets."""

    __slots__ = ()

    low = Field(UINT64, at=0)
    high = Field(INT64, at=8)
    exponent = Field(INT8, at=16)

    def __init__(self, *, low: int, high: int, exponent: int) -> None:
        self._build(low, high, exponent)


class CustomerAction(IntEnum):
    """A change of a customer's status."""

    OPEN = 1  # creates the customer; a frozen one stays frozen
    FREEZE = 2  # cancels live orders, and rejects new orders and withdrawals
    UNFREEZE = 3  # lifts Freeze
    CLOSE = 4  # ends the customer and its keys for good; needs empty wallets and no live order


class OwnersSubject(IntEnum):
    """The subject of an OwnersRequest."""

    CUSTOMERS = 1  # customers and their keys
    CREDENTIALS = 2  # aliases and bindings
    FUNDS = 3  # one owner's status and funds, and the sources of transfers


class ServiceAction(IntEnum):
    """The action of a ManageService."""

    HAND_OVER = 1  # a new version asks the holder for its state
    SKIP = 2  # no copy executes the input at which the service has failed
    RETIRE = 3  # no copy may run, and the service holds neither history nor topics
    ADMIT = 4  # a retired service may run, or one that seems to be another one renamed
    RENAME = 5  # copies with the new name continue the service


class TopicRight(IntEnum):
    """A right that the log records for a topic."""

    PUBLISH = 1  # send messages and requests
    REPLY = 2  # send and reserve replies


class Command(Message, schema=SCHEMA, template_id=1, block_length=32):
    """Ingress header of each command of a session."""

    __slots__ = ()

    number = Field(UINT64, at=0, id=34)  # Position of a command in its session, from 1.
    acked_through = Field(UINT64, at=8, id=10001)  # outcomes up to this command number may be discarded
    session = Field(UINT32, at=16, id=10002)  # Never reused; 0 is the sequencer itself.
    session_epoch = Field(UINT32, at=20, id=10003)  # Incremented at each restart (log epoch) or logon (session epoch).
    crc = Field(UINT32, at=24, id=10004)  # of the body
    body_length = Field(UINT32, at=28, id=9)

    def __init__(
        self, *, number: int, acked_through: int, session: int, session_epoch: int, crc: int, body_length: int
    ) -> None:
        self._build(number, acked_through, session, session_epoch, crc, body_length)


class Sequenced(Message, schema=SCHEMA, template_id=2, block_length=24):
    """Log header of each command frame in a block."""

    __slots__ = ()

    seq = Field(UINT64, at=0, id=10005)  # Position of a frame in the log, from 1.
    time = Field(INT64, at=8, id=60)  # never earlier than that of the previous seq
    epoch = Field(UINT32, at=16, id=10006)  # of the log
    body_length = Field(UINT32, at=20, id=9)  # of the command frame

    def __init__(self, *, seq: int, time: int, epoch: int, body_length: int) -> None:
        self._build(seq, time, epoch, body_length)


class Event(Message, schema=SCHEMA, template_id=3, block_length=40):
    """Egress header of each event."""

    __slots__ = ()

    seq = Field(UINT64, at=0, id=10005)  # of the command that caused it
    time = Field(INT64, at=8, id=60)  # Nanoseconds since 1970-01-01T00:00:00Z.
    number = Field(UINT64, at=16, id=34)  # of the session's own command; 0 if caused by another session
    session = Field(UINT32, at=24, id=10002)  # the recipient
    epoch = Field(UINT32, at=28, id=10006)  # of the log
    index = Field(UINT32, at=32, id=10007)  # index among the events of its seq, from 0
    body_length = Field(UINT16, at=36, id=9)
    flags = Field(Flags(EventFlags, UINT8), at=38, id=10008)
    durability = Field(Enumeration(Durability, UINT8), at=39, id=10009)

    def __init__(
        self,
        *,
        seq: int,
        time: int,
        number: int,
        session: int,
        epoch: int,
        index: int,
        body_length: int,
        flags: EventFlags,
        durability: Durability,
    ) -> None:
        self._build(seq, time, number, session, epoch, index, body_length, flags, durability)


class BlockHeader(Message, schema=SCHEMA, template_id=4, block_length=80):
    """Journal header of a block of frames."""

    __slots__ = ()

    index = Field(UINT64, at=0, id=10010)  # Position of a block in the log, from 1.
    term = Field(UINT64, at=8, id=10011)
    first_seq = Field(UINT64, at=16, id=10012)  # Position of a frame in the log, from 1.
    time = Field(INT64, at=24, id=60)  # of the last frame
    previous_hash = Field(Bytes(32), at=32, id=10013)  # of the previous block header
    count = Field(UINT32, at=64, id=10014)  # number of frames
    body_length = Field(UINT32, at=68, id=9)  # of all frames together
    entry_type = Field(Enumeration(EntryType, UINT8), at=72, id=10015)
    reserved = Field(Bytes(3), at=73, id=10016)  # zero
    crc = Field(UINT32, at=76, id=10004)  # of the preceding header bytes, then the frames

    def __init__(
        self,
        *,
        index: int,
        term: int,
        first_seq: int,
        time: int,
        previous_hash: bytes,
        count: int,
        body_length: int,
        entry_type: EntryType,
        reserved: bytes,
        crc: int,
    ) -> None:
        self._build(index, term, first_seq, time, previous_hash, count, body_length, entry_type, reserved, crc)


class CopyTo(Message, schema=SCHEMA, template_id=5, block_length=4):
    """Egress prefix of an Event that is a drop copy of another session's event."""

    __slots__ = ()

    session = Field(UINT32, at=0, id=10002)  # the recipient

    def __init__(self, *, session: int) -> None:
        self._build(session)


class NewOrder(Message, schema=SCHEMA, template_id=10, block_length=35):
    """FIX D."""

    __slots__ = ()

    cl_ord_id = Field(UINT64, at=0, id=11)  # Assigned by the client; unique among the session's live orders.
    price = Field(Optional(INT64, null=-9223372036854775808), at=8, id=44)  # Null for none, as in a market order.
    order_qty = Field(INT64, at=16, id=38)  # In lots of the instrument.
    instrument = Field(UINT32, at=24, id=48)
    account = Field(UINT32, at=28, id=1)  # Chosen by the client and echoed by the engine.
    side = Field(Enumeration(Side, UINT8), at=32, id=54)
    ord_type = Field(Enumeration(OrdType, UINT8), at=33, id=40)
    time_in_force = Field(Enumeration(TimeInForce, UINT8), at=34, id=59)

    def __init__(
        self,
        *,
        cl_ord_id: int,
        price: int | None = None,
        order_qty: int,
        instrument: int,
        account: int,
        side: Side,
        ord_type: OrdType,
        time_in_force: TimeInForce,
    ) -> None:
        self._build(cl_ord_id, price, order_qty, instrument, account, side, ord_type, time_in_force)


class CancelOrder(Message, schema=SCHEMA, template_id=11, block_length=8):
    """FIX F."""

    __slots__ = ()

    orig_cl_ord_id = Field(UINT64, at=0, id=41)  # Assigned by the client; unique among the session's live orders.

    def __init__(self, *, orig_cl_ord_id: int) -> None:
        self._build(orig_cl_ord_id)


class ReduceOrder(Message, schema=SCHEMA, template_id=12, block_length=16):
    """Reduces an order's quantity, keeping its priority."""

    __slots__ = ()

    orig_cl_ord_id = Field(UINT64, at=0, id=41)  # Assigned by the client; unique among the session's live orders.
    reduce_qty = Field(INT64, at=8, id=10017)  # quantity to remove

    def __init__(self, *, orig_cl_ord_id: int, reduce_qty: int) -> None:
        self._build(orig_cl_ord_id, reduce_qty)


class ReplaceOrder(Message, schema=SCHEMA, template_id=13, block_length=32):
    """FIX G. Amends an order. Priority is kept only if the quantity decreases at the same price."""

    __slots__ = ()

    cl_ord_id = Field(UINT64, at=0, id=11)  # the order's new client order id
    orig_cl_ord_id = Field(UINT64, at=8, id=41)  # Assigned by the client; unique among the session's live orders.
    price = Field(INT64, at=16, id=44)  # In ticks of the instrument.
    order_qty = Field(INT64, at=24, id=38)  # new total, including the filled quantity

    def __init__(self, *, cl_ord_id: int, orig_cl_ord_id: int, price: int, order_qty: int) -> None:
        self._build(cl_ord_id, orig_cl_ord_id, price, order_qty)


class MassCancel(Message, schema=SCHEMA, template_id=14, block_length=9):
    """FIX q. Cancels the session's own orders, oldest first."""

    __slots__ = ()

    instrument = Field(Optional(UINT32, null=4294967295), at=0, id=48)  # null for all
    side = Field(Enumeration(OptionalSide, UINT8), at=4, id=54)
    account = Field(Optional(UINT32, null=4294967295), at=5, id=1, since=2)  # null for all

    def __init__(self, *, instrument: int | None = None, side: OptionalSide, account: int | None = None) -> None:
        self._build(instrument, side, account)


class NewOrderExtended(Message, schema=SCHEMA, template_id=15, block_length=73):
    """FIX D. A NewOrder with additional attributes; equivalent to NewOrder if none is set."""

    __slots__ = ()

    cl_ord_id = Field(UINT64, at=0, id=11)  # Assigned by the client; unique among the session's live orders.
    price = Field(Optional(INT64, null=-9223372036854775808), at=8, id=44)  # Null for none, as in a market order.
    stop_px = Field(Optional(INT64, null=-9223372036854775808), at=16, id=99)  # null unless a stop order
    order_qty = Field(INT64, at=24, id=38)  # In lots of the instrument.
    display_qty = Field(Optional(INT64, null=-9223372036854775808), at=32, id=1138)  # iceberg peak; null to display all
    min_qty = Field(Optional(INT64, null=-9223372036854775808), at=40, id=110)  # must trade on entry, or nothing trades
    expire_time = Field(Optional(INT64, null=-9223372036854775808), at=48, id=126)  # null unless GoodTillDate
    instrument = Field(UINT32, at=56, id=48)
    account = Field(UINT32, at=60, id=1)  # Chosen by the client and echoed by the engine.
    # Orders in the same group do not trade with each other; 0 for none.
    self_trade_group = Field(UINT32, at=64, id=2362)
    side = Field(Enumeration(Side, UINT8), at=68, id=54)
    ord_type = Field(Enumeration(OrdType, UINT8), at=69, id=40)
    time_in_force = Field(Enumeration(TimeInForce, UINT8), at=70, id=59)
    instructions = Field(Flags(ExecInst, UINT8), at=71, id=18)
    self_trade_prevention = Field(Enumeration(SelfTradePrevention, UINT8), at=72, id=2964)

    def __init__(
        self,
        *,
        cl_ord_id: int,
        price: int | None = None,
        stop_px: int | None = None,
        order_qty: int,
        display_qty: int | None = None,
        min_qty: int | None = None,
        expire_time: int | None = None,
        instrument: int,
        account: int,
        self_trade_group: int,
        side: Side,
        ord_type: OrdType,
        time_in_force: TimeInForce,
        instructions: ExecInst,
        self_trade_prevention: SelfTradePrevention,
    ) -> None:
        self._build(
            cl_ord_id,
            price,
            stop_px,
            order_qty,
            display_qty,
            min_qty,
            expire_time,
            instrument,
            account,
            self_trade_group,
            side,
            ord_type,
            time_in_force,
            instructions,
            self_trade_prevention,
        )


class ConfigureSession(Message, schema=SCHEMA, template_id=16, block_length=9):
    """Configures cancel-on-disconnect and cancel-on-logoff for the session."""

    __slots__ = ()

    cancel_on = Field(Flags(CancelOn, UINT8), at=0, id=10040)
    # delay of the cancel after a disconnect; null for none
    grace = Field(Optional(INT64, null=-9223372036854775808), at=1, id=10103, since=5)

    def __init__(self, *, cancel_on: CancelOn, grace: int | None = None) -> None:
        self._build(cancel_on, grace)


class DropCopy(Message, schema=SCHEMA, template_id=17, block_length=5):
    """Subscribes to or unsubscribes from copies of another session's events."""

    __slots__ = ()

    session = Field(UINT32, at=0, id=10002)  # the source session
    on = Field(Enumeration(Boolean, UINT8), at=4, id=10041)

    def __init__(self, *, session: int, on: Boolean) -> None:
        self._build(session, on)


class Origin(Message, schema=SCHEMA, template_id=18, block_length=32):
    """Optional trailer after a command's fixed part: state that the venue stores for the sending gateway."""

    __slots__ = ()

    # next sequence number that the gateway expects from its client; null for no change
    next_in = Field(Optional(UINT64, null=18446744073709551615), at=0, id=10104)
    # a later command with this key gets this one's response and is not executed; zeros for none
    key = Field(Bytes(16), at=8, id=10105)
    key_life = Field(INT64, at=24, id=10106)  # lifetime of the key; from logic version 9 on, 0 for the venue's default

    def __init__(self, *, next_in: int | None = None, key: bytes, key_life: int) -> None:
        self._build(next_in, key, key_life)


class SetNumbers(Message, schema=SCHEMA, template_id=19, block_length=9):
    """Sets the sequence numbers that the venue stores for a gateway. The response is itself a numbered event."""

    __slots__ = ()

    next_in = Field(Optional(UINT64, null=18446744073709551615), at=0, id=10104)  # as in Origin
    # the response is the first event of a new outbound sequence
    restarts = Field(Enumeration(Boolean, UINT8), at=8, id=10107)

    def __init__(self, *, next_in: int | None = None, restarts: Boolean) -> None:
        self._build(next_in, restarts)


class Connect(Message, schema=SCHEMA, template_id=20, block_length=14):
    """A client's first message: the channel and stream for responses."""

    __slots__ = ()

    correlation_id = Field(UINT64, at=0, id=10018)  # Chosen by the client and echoed in the response.
    response_stream = Field(INT32, at=8, id=10019)
    protocol_version = Field(UINT16, at=12, id=10020)
    response_channel = VarText(UINT16, "utf-8", id=10021)

    def __init__(
        self, *, correlation_id: int, response_stream: int, protocol_version: int, response_channel: str
    ) -> None:
        self._build(correlation_id, response_stream, protocol_version, response_channel)


class Challenge(Message, schema=SCHEMA, template_id=21, block_length=40):
    """The node's response to Connect."""

    __slots__ = ()

    correlation_id = Field(UINT64, at=0, id=10018)  # Chosen by the client and echoed in the response.
    nonce = Field(Bytes(32), at=8, id=10022)

    def __init__(self, *, correlation_id: int, nonce: bytes) -> None:
        self._build(correlation_id, nonce)


class Logon(Message, schema=SCHEMA, template_id=22, block_length=69):
    """FIX A."""

    __slots__ = ()

    correlation_id = Field(UINT64, at=0, id=10018)  # Chosen by the client and echoed in the response.
    session = Field(UINT32, at=8, id=10002)  # 0 for a new one
    # HMAC-SHA-256 of nonce, session, instance, resumes and user under the user's key
    proof = Field(Bytes(32), at=12, id=10023)
    # Random id that distinguishes a running client from others using the same session.
    instance = Field(UINT64, at=44, id=10036)
    # resume only if this instance held the session last; never take it over from another
    resumes = Field(Enumeration(Boolean, UINT8), at=52, id=10037)
    # Name in the venue's user list; empty for the holder of the venue key.
    user = Field(Text(16, "ascii"), at=53, id=553, since=1)

    def __init__(
        self, *, correlation_id: int, session: int, proof: bytes, instance: int, resumes: Boolean, user: str = ""
    ) -> None:
        self._build(correlation_id, session, proof, instance, resumes, user)


class Heartbeat(Message, schema=SCHEMA, template_id=23, block_length=16):
    """FIX 0. Liveness signal, sent in both directions."""

    __slots__ = ()

    time = Field(INT64, at=0, id=60)  # of the sender
    seq = Field(UINT64, at=8, id=10005)  # from a node: the last released seq

    def __init__(self, *, time: int, seq: int) -> None:
        self._build(time, seq)


class Refused(Message, schema=SCHEMA, template_id=24, block_length=21):
    """Refusal of a logon, or of a command that did not enter the log."""

    __slots__ = ()

    number = Field(UINT64, at=0, id=34)  # of the command, or the correlation id of a logon
    # the next command number that the session must send; with NotLeader, the id of the leader or 0; with Restored,
    # the last event that the session still has
    expected = Field(UINT64, at=8, id=10024)
    session = Field(UINT32, at=16, id=10002)  # Never reused; 0 is the sequencer itself.
    reason = Field(Enumeration(RefusalReason, UINT8), at=20, id=10025)

    def __init__(self, *, number: int, expected: int, session: int, reason: RefusalReason) -> None:
        self._build(number, expected, session, reason)


class Outcome(Message, schema=SCHEMA, template_id=25, block_length=22):
    """Outcome of a command that was resent or queried."""

    __slots__ = ()

    cl_ord_id = Field(UINT64, at=0, id=11)  # Assigned by the client; unique among the session's live orders.
    order_id = Field(UINT64, at=8, id=37)  # 0 if the command referred to no order
    events = Field(UINT32, at=16, id=10026)  # number of events that the command caused
    kind = Field(Enumeration(OutcomeKind, UINT8), at=20, id=10027)
    reason = Field(Optional(UINT8, null=255), at=21, id=103)  # A RejectReason; null unless rejected.

    def __init__(
        self, *, cl_ord_id: int, order_id: int, events: int, kind: OutcomeKind, reason: int | None = None
    ) -> None:
        self._build(cl_ord_id, order_id, events, kind, reason)


class Disconnect(Message, schema=SCHEMA, template_id=26, block_length=8):
    """Detaches one session from a shared connection, as if the connection had been lost."""

    __slots__ = ()

    session = Field(UINT32, at=0, id=10002)  # Never reused; 0 is the sequencer itself.
    session_epoch = Field(UINT32, at=4, id=10003)  # Incremented at each restart (log epoch) or logon (session epoch).

    def __init__(self, *, session: int, session_epoch: int) -> None:
        self._build(session, session_epoch)


class Claim(Message, schema=SCHEMA, template_id=27, block_length=215):
    """Optional trailer of a Logon: the requested session and its owner. The proof covers it too."""

    __slots__ = ()

    # with session 0: the user's session of this name, created if necessary
    name = Field(Text(64, "utf-8"), at=0, id=10108)
    on_behalf_of = Field(Text(16, "ascii"), at=64, id=115)  # the session's owner; empty for the user who logs on
    # refuse the logon if another client is logged on to the session
    yields = Field(Enumeration(Boolean, UINT8), at=80, id=10109)
    # label of the gateway's client that owns the session within its user; empty for no change
    tenant = Field(Text(64, "utf-8"), at=81, id=10120, since=6)
    client_tag = Field(Bytes(16), at=145, id=10121, since=6)  # zeros for no change
    # the last event that the client has; refuse the logon if a restore has lost it
    last_event = Field(Optional(UINT64, null=18446744073709551615), at=161, id=10136, since=6)
    # unless 0, asks for a Resend: the client has all drop copies of earlier frames
    copies_seq = Field(UINT64, at=169, id=10300, since=6)
    copies_count = Field(UINT32, at=177, id=10301, since=6)  # number of drop copies of that frame that it has
    # number of encrypted credentials, of 32 bytes each, after this message
    credential_count = Field(UINT16, at=181, id=10460, since=7)
    credentials_proof = Field(Bytes(32), at=183, id=10461, since=7)  # HMAC of those credentials

    def __init__(
        self,
        *,
        name: str,
        on_behalf_of: str,
        yields: Boolean,
        tenant: str = "",
        client_tag: bytes = bytes(16),
        last_event: int | None = None,
        copies_seq: int = 0,
        copies_count: int = 0,
        credential_count: int = 0,
        credentials_proof: bytes = bytes(32),
    ) -> None:
        self._build(
            name,
            on_behalf_of,
            yields,
            tenant,
            client_tag,
            last_event,
            copies_seq,
            copies_count,
            credential_count,
            credentials_proof,
        )


class Leadership(Message, schema=SCHEMA, template_id=28, block_length=33):
    """From every member of a cluster to its clients: when the leader changes, and five times a second."""

    __slots__ = ()

    member = Field(UINT64, at=0, id=10302)  # the sender
    term = Field(UINT64, at=8, id=10011)
    leader = Field(UINT64, at=16, id=10130)  # Id of a member of a cluster; 0 for none.
    seq = Field(UINT64, at=24, id=10005)  # the sender's last executed frame
    # the leader asks each client for a presence logon
    roll_call = Field(Enumeration(Boolean, UINT8), at=32, id=10410, since=7)

    def __init__(self, *, member: int, term: int, leader: int, seq: int, roll_call: Boolean = Boolean.FALSE) -> None:
        self._build(member, term, leader, seq, roll_call)


class Resend(Message, schema=SCHEMA, template_id=29, block_length=9):
    """From a new leader: the session's events after the Claim's last one follow, and then its SessionOpened."""

    __slots__ = ()

    correlation_id = Field(UINT64, at=0, id=10018)  # of the logon
    copies = Field(Enumeration(Boolean, UINT8), at=8, id=10303)  # all drop copies that the client lacks follow too

    def __init__(self, *, correlation_id: int, copies: Boolean) -> None:
        self._build(correlation_id, copies)


class OpenSession(Message, schema=SCHEMA, template_id=30, block_length=177):
    """A successful logon."""

    __slots__ = ()

    session = Field(UINT32, at=0, id=10002)  # Never reused; 0 is the sequencer itself.
    session_epoch = Field(UINT32, at=4, id=10003)  # Incremented at each restart (log epoch) or logon (session epoch).
    # Random id that distinguishes a running client from others using the same session.
    instance = Field(UINT64, at=8, id=10036)
    # Name in the venue's user list; empty for the holder of the venue key.
    user = Field(Text(16, "ascii"), at=16, id=553, since=1)
    roles = Field(Flags(Roles, UINT8), at=32, id=10038, since=1)  # for this logon; all roles if the field is absent
    name = Field(Text(64, "utf-8"), at=33, id=10108, since=5)  # by which the user can look up a new session later
    # label of the gateway's client that owns the session within its user; empty for no change
    tenant = Field(Text(64, "utf-8"), at=97, id=10120, since=6)
    client_tag = Field(Bytes(16), at=161, id=10121, since=6)  # zeros for no change

    def __init__(
        self,
        *,
        session: int,
        session_epoch: int,
        instance: int,
        user: str = "",
        roles: Roles = Roles(0),
        name: str = "",
        tenant: str = "",
        client_tag: bytes = bytes(16),
    ) -> None:
        self._build(session, session_epoch, instance, user, roles, name, tenant, client_tag)


class CloseSession(Message, schema=SCHEMA, template_id=31, block_length=9):
    """CloseSession."""

    __slots__ = ()

    session = Field(UINT32, at=0, id=10002)  # Never reused; 0 is the sequencer itself.
    session_epoch = Field(UINT32, at=4, id=10003)  # Incremented at each restart (log epoch) or logon (session epoch).
    end = Field(Enumeration(SessionEnd, UINT8), at=8, id=10028)

    def __init__(self, *, session: int, session_epoch: int, end: SessionEnd) -> None:
        self._build(session, session_epoch, end)


class OpenEpoch(Message, schema=SCHEMA, template_id=32, block_length=33):
    """Marks a start of the node and the beginning of a new epoch."""

    __slots__ = ()

    epoch = Field(UINT32, at=0, id=10006)  # the previous one plus 1; any higher one opens a generation, after a restore
    logic_version = Field(UINT32, at=4, id=10029)  # the engine's logic version from here on
    durability = Field(Enumeration(Durability, UINT8), at=8, id=10009)
    first_session = Field(UINT32, at=9, id=10034)  # lowest session id that this epoch may assign
    session_expiry = Field(INT64, at=13, id=10035)  # a session expires after being detached this long; 0 for never
    # capacity for idempotency keys, from logic version 9 on; null for the default
    keys_max = Field(Optional(UINT32, null=4294967295), at=21, id=10750, since=8)
    # lifetime of a key that states none; null for one day
    default_key_life = Field(Optional(INT64, null=-9223372036854775808), at=25, id=10751, since=8)

    def __init__(
        self,
        *,
        epoch: int,
        logic_version: int,
        durability: Durability,
        first_session: int,
        session_expiry: int,
        keys_max: int | None = None,
        default_key_life: int | None = None,
    ) -> None:
        self._build(epoch, logic_version, durability, first_session, session_expiry, keys_max, default_key_life)


class Tick(Message, schema=SCHEMA, template_id=33, block_length=0):
    """Advances the engine's time without an order."""

    __slots__ = ()

    def __init__(self) -> None:
        self._build()


class Logoff(Message, schema=SCHEMA, template_id=34, block_length=0):
    """FIX 5. A client's last command."""

    __slots__ = ()

    def __init__(self) -> None:
        self._build()


class QueryOutcome(Message, schema=SCHEMA, template_id=35, block_length=8):
    """Queries the outcome of one of the session's commands, which is never executed afterwards. Has number 0 itself."""

    __slots__ = ()

    number = Field(UINT64, at=0, id=34)  # of the queried command

    def __init__(self, *, number: int) -> None:
        self._build(number)


class AssignToUser(Message, schema=SCHEMA, template_id=36, block_length=25):
    """Assigns a range of accounts or self-trade groups to a user until the epoch ends."""

    __slots__ = ()

    first = Field(UINT32, at=0, id=10060)  # lowest id
    last = Field(UINT32, at=4, id=10061)  # highest id, inclusive
    # Name in the venue's user list; empty for the holder of the venue key.
    user = Field(Text(16, "ascii"), at=8, id=553)
    kind = Field(Enumeration(AssignedKind, UINT8), at=24, id=10062)

    def __init__(self, *, first: int, last: int, user: str, kind: AssignedKind) -> None:
        self._build(first, last, user, kind)


class GrantSessions(Message, schema=SCHEMA, template_id=37, block_length=4):
    """Extends the range of session ids that the epoch may assign."""

    __slots__ = ()

    end = Field(UINT32, at=0, id=10063)  # exclusive upper bound

    def __init__(self, *, end: int) -> None:
        self._build(end)


class ListUser(Message, schema=SCHEMA, template_id=38, block_length=33):
    """A user was added to or removed from the node's user list. A removed user counts as disabled."""

    __slots__ = ()

    # Name in the venue's user list; empty for the holder of the venue key.
    user = Field(Text(16, "ascii"), at=0, id=553)
    listed = Field(Enumeration(Boolean, UINT8), at=16, id=10122)
    secret = Field(Bytes(16), at=17, id=10600, since=8)  # of the user's key

    def __init__(self, *, user: str, listed: Boolean, secret: bytes = bytes(16)) -> None:
        self._build(user, listed, secret)


class ChangeSetting(Message, schema=SCHEMA, template_id=39, block_length=178):
    """One part of an atomic change of a cluster's settings. An empty value deletes its entry."""

    __slots__ = ()

    name = Field(Text(64, "ascii"), at=0, id=10420)  # Name of an entry of a cluster's settings.
    part = Field(Bytes(112), at=64, id=10421)  # Part of an entry's encrypted value.
    part_bytes = Field(UINT8, at=176, id=10422)  # number of bytes of the part that are in use
    # the last part, with which the whole change takes effect
    completes = Field(Enumeration(Boolean, UINT8), at=177, id=10423)

    def __init__(self, *, name: str, part: bytes, part_bytes: int, completes: Boolean) -> None:
        self._build(name, part, part_bytes, completes)


class Accepted(Message, schema=SCHEMA, template_id=40, block_length=43):
    """The order is live, or about to be filled."""

    __slots__ = ()

    order_id = Field(UINT64, at=0, id=37)  # Assigned by the engine: the n-th accepted order has id n.
    cl_ord_id = Field(UINT64, at=8, id=11)  # Assigned by the client; unique among the session's live orders.
    price = Field(Optional(INT64, null=-9223372036854775808), at=16, id=44)  # Null for none, as in a market order.
    order_qty = Field(INT64, at=24, id=38)  # In lots of the instrument.
    instrument = Field(UINT32, at=32, id=48)
    account = Field(UINT32, at=36, id=1)  # Chosen by the client and echoed by the engine.
    side = Field(Enumeration(Side, UINT8), at=40, id=54)
    ord_type = Field(Enumeration(OrdType, UINT8), at=41, id=40)
    time_in_force = Field(Enumeration(TimeInForce, UINT8), at=42, id=59)

    def __init__(
        self,
        *,
        order_id: int,
        cl_ord_id: int,
        price: int | None = None,
        order_qty: int,
        instrument: int,
        account: int,
        side: Side,
        ord_type: OrdType,
        time_in_force: TimeInForce,
    ) -> None:
        self._build(order_id, cl_ord_id, price, order_qty, instrument, account, side, ord_type, time_in_force)


class Rejected(Message, schema=SCHEMA, template_id=41, block_length=11):
    """Rejected."""

    __slots__ = ()

    cl_ord_id = Field(UINT64, at=0, id=11)  # of the order that the command referred to; 0 if none
    ref_template = Field(UINT16, at=8, id=372)  # of the command
    reason = Field(Enumeration(RejectReason, UINT8), at=10, id=103)

    def __init__(self, *, cl_ord_id: int, ref_template: int, reason: RejectReason) -> None:
        self._build(cl_ord_id, ref_template, reason)


class Filled(Message, schema=SCHEMA, template_id=42, block_length=79):
    """Filled."""

    __slots__ = ()

    order_id = Field(UINT64, at=0, id=37)  # Assigned by the engine: the n-th accepted order has id n.
    cl_ord_id = Field(UINT64, at=8, id=11)  # Assigned by the client; unique among the session's live orders.
    last_px = Field(INT64, at=16, id=31)  # In ticks of the instrument.
    last_qty = Field(INT64, at=24, id=32)  # In lots of the instrument.
    leaves_qty = Field(INT64, at=32, id=151)  # In lots of the instrument.
    instrument = Field(UINT32, at=40, id=48)
    side = Field(Enumeration(Side, UINT8), at=44, id=54)
    liquidity = Field(Enumeration(Liquidity, UINT8), at=45, id=851)
    trade_id = Field(UINT64, at=46, id=1003, since=2)  # the same for both parties
    fee_low = Field(UINT64, at=54, id=10491, since=7)  # the fee in the quote asset, split like an Amount
    fee_high = Field(INT64, at=62, id=10492, since=7)  # negative for a rebate
    fee_exponent = Field(INT8, at=70, id=10493, since=7)
    fee_terms = Field(UINT64, at=71, id=10494, since=7)  # the fee's packed rate and scale; absent if unfunded

    def __init__(
        self,
        *,
        order_id: int,
        cl_ord_id: int,
        last_px: int,
        last_qty: int,
        leaves_qty: int,
        instrument: int,
        side: Side,
        liquidity: Liquidity,
        trade_id: int = 0,
        fee_low: int = 0,
        fee_high: int = 0,
        fee_exponent: int = 0,
        fee_terms: int = 0,
    ) -> None:
        self._build(
            order_id,
            cl_ord_id,
            last_px,
            last_qty,
            leaves_qty,
            instrument,
            side,
            liquidity,
            trade_id,
            fee_low,
            fee_high,
            fee_exponent,
            fee_terms,
        )


class Reduced(Message, schema=SCHEMA, template_id=43, block_length=37):
    """Reduced."""

    __slots__ = ()

    order_id = Field(UINT64, at=0, id=37)  # Assigned by the engine: the n-th accepted order has id n.
    cl_ord_id = Field(UINT64, at=8, id=11)  # Assigned by the client; unique among the session's live orders.
    reduce_qty = Field(INT64, at=16, id=10017)  # In lots of the instrument.
    leaves_qty = Field(INT64, at=24, id=151)  # In lots of the instrument.
    instrument = Field(UINT32, at=32, id=48)
    reason = Field(Enumeration(CancelReason, UINT8), at=36, id=10030, since=2)  # Requested where the field is absent

    def __init__(
        self, *, order_id: int, cl_ord_id: int, reduce_qty: int, leaves_qty: int, instrument: int, reason: CancelReason
    ) -> None:
        self._build(order_id, cl_ord_id, reduce_qty, leaves_qty, instrument, reason)


class Cancelled(Message, schema=SCHEMA, template_id=44, block_length=29):
    """Cancelled."""

    __slots__ = ()

    order_id = Field(UINT64, at=0, id=37)  # Assigned by the engine: the n-th accepted order has id n.
    cl_ord_id = Field(UINT64, at=8, id=11)  # Assigned by the client; unique among the session's live orders.
    cxl_qty = Field(INT64, at=16, id=84)  # the cancelled remainder
    instrument = Field(UINT32, at=24, id=48)
    reason = Field(Enumeration(CancelReason, UINT8), at=28, id=10030)

    def __init__(self, *, order_id: int, cl_ord_id: int, cxl_qty: int, instrument: int, reason: CancelReason) -> None:
        self._build(order_id, cl_ord_id, cxl_qty, instrument, reason)


class Replaced(Message, schema=SCHEMA, template_id=45, block_length=53):
    """Replaced."""

    __slots__ = ()

    order_id = Field(UINT64, at=0, id=37)  # unchanged
    cl_ord_id = Field(UINT64, at=8, id=11)  # Assigned by the client; unique among the session's live orders.
    orig_cl_ord_id = Field(UINT64, at=16, id=41)  # Assigned by the client; unique among the session's live orders.
    price = Field(INT64, at=24, id=44)  # In ticks of the instrument.
    order_qty = Field(INT64, at=32, id=38)  # In lots of the instrument.
    leaves_qty = Field(INT64, at=40, id=151)  # In lots of the instrument.
    instrument = Field(UINT32, at=48, id=48)
    priority_kept = Field(Enumeration(Boolean, UINT8), at=52, id=10031)

    def __init__(
        self,
        *,
        order_id: int,
        cl_ord_id: int,
        orig_cl_ord_id: int,
        price: int,
        order_qty: int,
        leaves_qty: int,
        instrument: int,
        priority_kept: Boolean,
    ) -> None:
        self._build(order_id, cl_ord_id, orig_cl_ord_id, price, order_qty, leaves_qty, instrument, priority_kept)


class MassCancelled(Message, schema=SCHEMA, template_id=46, block_length=5):
    """FIX r. Response to a mass cancel; follows the Cancelled events that it counts."""

    __slots__ = ()

    affected = Field(UINT32, at=0, id=533)  # number of orders cancelled so far
    # Completed where the field is absent
    response = Field(Enumeration(MassCancelResponse, UINT8), at=4, id=1375, since=2)

    def __init__(self, *, affected: int, response: MassCancelResponse) -> None:
        self._build(affected, response)


class SessionOpened(Message, schema=SCHEMA, template_id=47, block_length=62):
    """SessionOpened."""

    __slots__ = ()

    next_number = Field(UINT64, at=0, id=10032)  # the next command number that the session must send
    session = Field(UINT32, at=8, id=10002)  # Never reused; 0 is the sequencer itself.
    session_epoch = Field(UINT32, at=12, id=10003)  # Incremented at each restart (log epoch) or logon (session epoch).
    window = Field(UINT32, at=16, id=10033)  # maximum number of commands awaiting a response
    # of the first event delivered to this logon; 0 if the logic version does not number events
    next_event = Field(UINT64, at=20, id=10064, since=5)
    # the session subscribes to drop copies, and received none while detached
    takes_copies = Field(Enumeration(Boolean, UINT8), at=28, id=10065, since=5)
    correlation_id = Field(UINT64, at=29, id=10018, since=5)  # of the logon
    next_in = Field(UINT64, at=37, id=10110, since=5)  # from the last Origin or SetNumbers; initially 1
    # first event since SetNumbers last restarted the sequence; initially 1
    counts_from = Field(UINT64, at=45, id=10111, since=5)
    logic_version = Field(UINT32, at=53, id=10029, since=6)  # under which this logon's commands are executed
    generation = Field(UINT32, at=57, id=10137, since=6)  # 1 until the journal is restored from a backup
    # SetNumbers has not restarted the sequence since a restore
    numbers_stale = Field(Enumeration(Boolean, UINT8), at=61, id=10138, since=6)

    def __init__(
        self,
        *,
        next_number: int,
        session: int,
        session_epoch: int,
        window: int,
        next_event: int = 0,
        takes_copies: Boolean = Boolean.FALSE,
        correlation_id: int = 0,
        next_in: int = 0,
        counts_from: int = 0,
        logic_version: int = 0,
        generation: int = 0,
        numbers_stale: Boolean = Boolean.FALSE,
    ) -> None:
        self._build(
            next_number,
            session,
            session_epoch,
            window,
            next_event,
            takes_copies,
            correlation_id,
            next_in,
            counts_from,
            logic_version,
            generation,
            numbers_stale,
        )


class SessionClosed(Message, schema=SCHEMA, template_id=48, block_length=9):
    """SessionClosed."""

    __slots__ = ()

    session = Field(UINT32, at=0, id=10002)  # Never reused; 0 is the sequencer itself.
    session_epoch = Field(UINT32, at=4, id=10003)  # Incremented at each restart (log epoch) or logon (session epoch).
    end = Field(Enumeration(SessionEnd, UINT8), at=8, id=10028)

    def __init__(self, *, session: int, session_epoch: int, end: SessionEnd) -> None:
        self._build(session, session_epoch, end)


class InstrumentDefined(Message, schema=SCHEMA, template_id=49, block_length=38):
    """InstrumentDefined."""

    __slots__ = ()

    instrument = Field(UINT32, at=0, id=48)
    symbol = Field(Text(16, "ascii"), at=4, id=55)
    tick_size = Field(Nested(Decimal), at=20, id=969)
    lot_size = Field(Nested(Decimal), at=29, id=561)

    def __init__(
        self, *, instrument: int, symbol: str, tick_size: Decimal | decimal.Decimal, lot_size: Decimal | decimal.Decimal
    ) -> None:
        self._build(instrument, symbol, tick_size, lot_size)


class AcceptedExtended(Message, schema=SCHEMA, template_id=50, block_length=81):
    """Like Accepted, for a NewOrderExtended."""

    __slots__ = ()

    order_id = Field(UINT64, at=0, id=37)  # Assigned by the engine: the n-th accepted order has id n.
    cl_ord_id = Field(UINT64, at=8, id=11)  # Assigned by the client; unique among the session's live orders.
    price = Field(Optional(INT64, null=-9223372036854775808), at=16, id=44)  # Null for none, as in a market order.
    stop_px = Field(Optional(INT64, null=-9223372036854775808), at=24, id=99)  # Null for none, as in a market order.
    order_qty = Field(INT64, at=32, id=38)  # In lots of the instrument.
    display_qty = Field(Optional(INT64, null=-9223372036854775808), at=40, id=1138)  # Null for none.
    min_qty = Field(Optional(INT64, null=-9223372036854775808), at=48, id=110)  # Null for none.
    expire_time = Field(Optional(INT64, null=-9223372036854775808), at=56, id=126)  # A TimeNs; null for none.
    instrument = Field(UINT32, at=64, id=48)
    account = Field(UINT32, at=68, id=1)  # Chosen by the client and echoed by the engine.
    # Orders in the same group do not trade with each other; 0 for none.
    self_trade_group = Field(UINT32, at=72, id=2362)
    side = Field(Enumeration(Side, UINT8), at=76, id=54)
    ord_type = Field(Enumeration(OrdType, UINT8), at=77, id=40)
    time_in_force = Field(Enumeration(TimeInForce, UINT8), at=78, id=59)
    instructions = Field(Flags(ExecInst, UINT8), at=79, id=18)
    self_trade_prevention = Field(Enumeration(SelfTradePrevention, UINT8), at=80, id=2964)

    def __init__(
        self,
        *,
        order_id: int,
        cl_ord_id: int,
        price: int | None = None,
        stop_px: int | None = None,
        order_qty: int,
        display_qty: int | None = None,
        min_qty: int | None = None,
        expire_time: int | None = None,
        instrument: int,
        account: int,
        self_trade_group: int,
        side: Side,
        ord_type: OrdType,
        time_in_force: TimeInForce,
        instructions: ExecInst,
        self_trade_prevention: SelfTradePrevention,
    ) -> None:
        self._build(
            order_id,
            cl_ord_id,
            price,
            stop_px,
            order_qty,
            display_qty,
            min_qty,
            expire_time,
            instrument,
            account,
            self_trade_group,
            side,
            ord_type,
            time_in_force,
            instructions,
            self_trade_prevention,
        )


class Triggered(Message, schema=SCHEMA, template_id=51, block_length=20):
    """A stop order was triggered by a trade and executes next."""

    __slots__ = ()

    order_id = Field(UINT64, at=0, id=37)  # Assigned by the engine: the n-th accepted order has id n.
    cl_ord_id = Field(UINT64, at=8, id=11)  # Assigned by the client; unique among the session's live orders.
    instrument = Field(UINT32, at=16, id=48)

    def __init__(self, *, order_id: int, cl_ord_id: int, instrument: int) -> None:
        self._build(order_id, cl_ord_id, instrument)


class Refreshed(Message, schema=SCHEMA, template_id=52, block_length=36):
    """An iceberg displays its next slice, at the back of its queue."""

    __slots__ = ()

    order_id = Field(UINT64, at=0, id=37)  # Assigned by the engine: the n-th accepted order has id n.
    cl_ord_id = Field(UINT64, at=8, id=11)  # Assigned by the client; unique among the session's live orders.
    display_qty = Field(INT64, at=16, id=1138)  # the new displayed quantity
    leaves_qty = Field(INT64, at=24, id=151)  # In lots of the instrument.
    instrument = Field(UINT32, at=32, id=48)

    def __init__(self, *, order_id: int, cl_ord_id: int, display_qty: int, leaves_qty: int, instrument: int) -> None:
        self._build(order_id, cl_ord_id, display_qty, leaves_qty, instrument)


class PhaseChanged(Message, schema=SCHEMA, template_id=53, block_length=5):
    """PhaseChanged."""

    __slots__ = ()

    instrument = Field(UINT32, at=0, id=48)
    phase = Field(Enumeration(TradingPhase, UINT8), at=4, id=625)

    def __init__(self, *, instrument: int, phase: TradingPhase) -> None:
        self._build(instrument, phase)


class Uncrossed(Message, schema=SCHEMA, template_id=54, block_length=20):
    """An auction has ended; its fills follow."""

    __slots__ = ()

    instrument = Field(UINT32, at=0, id=48)
    price = Field(INT64, at=4, id=31)  # of all fills
    volume = Field(INT64, at=12, id=32)  # In lots of the instrument.

    def __init__(self, *, instrument: int, price: int, volume: int) -> None:
        self._build(instrument, price, volume)


class Administered(Message, schema=SCHEMA, template_id=55, block_length=6):
    """Acknowledges a message, or a command that changes a setting."""

    __slots__ = ()

    ref_template = Field(UINT16, at=0, id=372)  # of the command
    id = Field(UINT32, at=2, id=10046)  # the instrument, session or account of the command

    def __init__(self, *, ref_template: int, id: int) -> None:
        self._build(ref_template, id)


class TradeBusted(Message, schema=SCHEMA, template_id=56, block_length=70):
    """A trade was voided; the orders are unchanged."""

    __slots__ = ()

    trade_id = Field(UINT64, at=0, id=1003)  # Assigned by the engine: the n-th trade has id n.
    order_id = Field(UINT64, at=8, id=37)  # Assigned by the engine: the n-th accepted order has id n.
    cl_ord_id = Field(UINT64, at=16, id=11)  # Assigned by the client; unique among the session's live orders.
    last_px = Field(INT64, at=24, id=31)  # In ticks of the instrument.
    last_qty = Field(INT64, at=32, id=32)  # In lots of the instrument.
    instrument = Field(UINT32, at=40, id=48)
    side = Field(Enumeration(Side, UINT8), at=44, id=54)  # of the order
    fee_low = Field(UINT64, at=45, id=10491, since=7)  # the fee that is returned, as in Filled
    fee_high = Field(INT64, at=53, id=10492, since=7)  # negative for a rebate
    fee_exponent = Field(INT8, at=61, id=10493, since=7)
    fee_terms = Field(UINT64, at=62, id=10494, since=7)  # the fee's packed rate and scale; absent if unfunded

    def __init__(
        self,
        *,
        trade_id: int,
        order_id: int,
        cl_ord_id: int,
        last_px: int,
        last_qty: int,
        instrument: int,
        side: Side,
        fee_low: int = 0,
        fee_high: int = 0,
        fee_exponent: int = 0,
        fee_terms: int = 0,
    ) -> None:
        self._build(
            trade_id,
            order_id,
            cl_ord_id,
            last_px,
            last_qty,
            instrument,
            side,
            fee_low,
            fee_high,
            fee_exponent,
            fee_terms,
        )


class EventsMissed(Message, schema=SCHEMA, template_id=57, block_length=9):
    """Reports events that cannot be recovered. Generated by the client, never sent by a node."""

    __slots__ = ()

    count = Field(UINT64, at=0, id=10066)  # number of events; 0 if unknown
    reason = Field(Enumeration(MissedReason, UINT8), at=8, id=10067)

    def __init__(self, *, count: int, reason: MissedReason) -> None:
        self._build(count, reason)


class DefineInstrument(Message, schema=SCHEMA, template_id=60, block_length=38):
    """DefineInstrument."""

    __slots__ = ()

    instrument = Field(UINT32, at=0, id=48)
    symbol = Field(Text(16, "ascii"), at=4, id=55)
    tick_size = Field(Nested(Decimal), at=20, id=969)  # the price of one tick
    lot_size = Field(Nested(Decimal), at=29, id=561)  # the quantity of one lot

    def __init__(
        self, *, instrument: int, symbol: str, tick_size: Decimal | decimal.Decimal, lot_size: Decimal | decimal.Decimal
    ) -> None:
        self._build(instrument, symbol, tick_size, lot_size)


class SetInstrumentRules(Message, schema=SCHEMA, template_id=61, block_length=52):
    """Replaces all rules of an instrument; a null rule is not checked."""

    __slots__ = ()

    instrument = Field(UINT32, at=0, id=48)
    band_low = Field(Optional(INT64, null=-9223372036854775808), at=4, id=1148)  # lowest allowed order price
    band_high = Field(Optional(INT64, null=-9223372036854775808), at=12, id=1149)  # highest allowed order price
    # maximum distance from the last price at which an order may trade
    collar = Field(Optional(INT64, null=-9223372036854775808), at=20, id=10042)
    # used until there is a last price
    reference_price = Field(Optional(INT64, null=-9223372036854775808), at=28, id=1150)
    max_order_qty = Field(Optional(INT64, null=-9223372036854775808), at=36, id=1140)  # Null for none.
    # Ticks times lots; null for none.
    max_order_value = Field(Optional(INT64, null=-9223372036854775808), at=44, id=10043)

    def __init__(
        self,
        *,
        instrument: int,
        band_low: int | None = None,
        band_high: int | None = None,
        collar: int | None = None,
        reference_price: int | None = None,
        max_order_qty: int | None = None,
        max_order_value: int | None = None,
    ) -> None:
        self._build(instrument, band_low, band_high, collar, reference_price, max_order_qty, max_order_value)


class SetPhase(Message, schema=SCHEMA, template_id=62, block_length=5):
    """SetPhase."""

    __slots__ = ()

    instrument = Field(Optional(UINT32, null=4294967295), at=0, id=48)  # null for all
    phase = Field(Enumeration(TradingPhase, UINT8), at=4, id=625)

    def __init__(self, *, instrument: int | None = None, phase: TradingPhase) -> None:
        self._build(instrument, phase)


class SchedulePhase(Message, schema=SCHEMA, template_id=63, block_length=21):
    """Schedules a phase change."""

    __slots__ = ()

    instrument = Field(UINT32, at=0, id=48)
    time = Field(INT64, at=4, id=60)  # of the first occurrence
    interval = Field(INT64, at=12, id=10044)  # between occurrences; 0 for once
    phase = Field(Enumeration(TradingPhase, UINT8), at=20, id=625)

    def __init__(self, *, instrument: int, time: int, interval: int, phase: TradingPhase) -> None:
        self._build(instrument, time, interval, phase)


class ClearSchedule(Message, schema=SCHEMA, template_id=64, block_length=4):
    """Removes all scheduled phase changes of an instrument."""

    __slots__ = ()

    instrument = Field(UINT32, at=0, id=48)

    def __init__(self, *, instrument: int) -> None:
        self._build(instrument)


class BustTrade(Message, schema=SCHEMA, template_id=65, block_length=8):
    """Voids a trade."""

    __slots__ = ()

    trade_id = Field(UINT64, at=0, id=1003)  # Assigned by the engine: the n-th trade has id n.

    def __init__(self, *, trade_id: int) -> None:
        self._build(trade_id)


class SetLimits(Message, schema=SCHEMA, template_id=66, block_length=46):
    """Replaces all limits of a session or an account; a null limit is not checked."""

    __slots__ = ()

    scope = Field(Enumeration(RiskScope, UINT8), at=0, id=10045)
    id = Field(UINT32, at=1, id=10046)  # of the session or the account
    max_order_qty = Field(Optional(INT64, null=-9223372036854775808), at=5, id=1140)  # Null for none.
    # Ticks times lots; null for none.
    max_order_value = Field(Optional(INT64, null=-9223372036854775808), at=13, id=10043)
    # long or short, in each instrument
    max_position = Field(Optional(INT64, null=-9223372036854775808), at=21, id=10047)
    rate_interval = Field(INT64, at=29, id=10048)  # 0 for no rate limit
    max_messages = Field(Optional(UINT32, null=4294967295), at=37, id=10049)  # per interval
    max_open_orders = Field(Optional(UINT32, null=4294967295), at=41, id=10050)  # Null for none.
    cancel_on = Field(Flags(CancelOn, UINT8), at=45, id=10040)

    def __init__(
        self,
        *,
        scope: RiskScope,
        id: int,
        max_order_qty: int | None = None,
        max_order_value: int | None = None,
        max_position: int | None = None,
        rate_interval: int,
        max_messages: int | None = None,
        max_open_orders: int | None = None,
        cancel_on: CancelOn,
    ) -> None:
        self._build(
            scope,
            id,
            max_order_qty,
            max_order_value,
            max_position,
            rate_interval,
            max_messages,
            max_open_orders,
            cancel_on,
        )


class SetPosition(Message, schema=SCHEMA, template_id=67, block_length=17):
    """Sets the position of a session or an account."""

    __slots__ = ()

    scope = Field(Enumeration(RiskScope, UINT8), at=0, id=10045)
    id = Field(UINT32, at=1, id=10046)  # of the session or the account
    instrument = Field(UINT32, at=5, id=48)
    position = Field(INT64, at=9, id=10051)  # Bought minus sold, in lots of the instrument.

    def __init__(self, *, scope: RiskScope, id: int, instrument: int, position: int) -> None:
        self._build(scope, id, instrument, position)


class SetKillSwitch(Message, schema=SCHEMA, template_id=68, block_length=6):
    """While engaged, all orders of the session or account are cancelled and new ones rejected."""

    __slots__ = ()

    scope = Field(Enumeration(RiskScope, UINT8), at=0, id=10045)
    id = Field(UINT32, at=1, id=10046)  # of the session or the account
    engaged = Field(Enumeration(Boolean, UINT8), at=5, id=10052)

    def __init__(self, *, scope: RiskScope, id: int, engaged: Boolean) -> None:
        self._build(scope, id, engaged)


class SetHalt(Message, schema=SCHEMA, template_id=69, block_length=5):
    """Halts an instrument in any phase, or lifts the halt so that its current phase resumes."""

    __slots__ = ()

    instrument = Field(Optional(UINT32, null=4294967295), at=0, id=48)  # null for all
    on = Field(Enumeration(Boolean, UINT8), at=4, id=10041)

    def __init__(self, *, instrument: int | None = None, on: Boolean) -> None:
        self._build(instrument, on)


class EventRecord(Message, schema=SCHEMA, template_id=70, block_length=64):
    """Header of the events of one block, or of one chunk of them on the wire."""

    __slots__ = ()

    index = Field(UINT64, at=0, id=10010)  # of the block
    first_seq = Field(UINT64, at=8, id=10012)  # Position of a frame in the log, from 1.
    next_seq = Field(UINT64, at=16, id=10070)  # first seq of the next record
    time = Field(INT64, at=24, id=60)  # of the block
    state_hash = Field(UINT64, at=32, id=10071)  # after the block
    epoch = Field(UINT32, at=40, id=10006)  # of the log
    rows = Field(UINT32, at=44, id=10072)  # number of events in this chunk
    rows_left = Field(UINT32, at=48, id=10073)  # events of the same block in later chunks
    row_bytes = Field(UINT32, at=52, id=10074)  # of one event
    terms = Field(UINT32, at=56, id=10075)  # number of instrument rows after the events
    crc = Field(UINT32, at=60, id=10004)  # of the preceding header bytes, then the payload

    def __init__(
        self,
        *,
        index: int,
        first_seq: int,
        next_seq: int,
        time: int,
        state_hash: int,
        epoch: int,
        rows: int,
        rows_left: int,
        row_bytes: int,
        terms: int,
        crc: int,
    ) -> None:
        self._build(index, first_seq, next_seq, time, state_hash, epoch, rows, rows_left, row_bytes, terms, crc)


class FollowRequest(Message, schema=SCHEMA, template_id=71, block_length=97):
    """Subscribes to a stream. Sent in response to the replay service's Challenge."""

    __slots__ = ()

    correlation_id = Field(UINT64, at=0, id=10018)  # Chosen by the client and echoed in the response.
    from_seq = Field(UINT64, at=8, id=10076)  # Position of a frame in the log, from 1.
    from_index = Field(UINT32, at=16, id=10077)  # index among the events of that seq
    epoch = Field(UINT32, at=20, id=10006)  # in which the previous seq was received; 0 if unknown
    proof = Field(Bytes(32), at=24, id=10023)  # HMAC-SHA-256 of the nonce and this message with a zeroed proof
    content = Field(Enumeration(FollowContent, UINT8), at=56, id=10078)
    # Name in the venue's user list; empty for the holder of the venue key.
    user = Field(Text(16, "ascii"), at=57, id=553, since=1)
    cluster = Field(Bytes(16), at=73, id=10081, since=1)  # of the journal followed before; zeros if none
    # of the last command received; with the epoch it proves that the position is on this history
    time = Field(Optional(INT64, null=-9223372036854775808), at=89, id=60, since=6)

    def __init__(
        self,
        *,
        correlation_id: int,
        from_seq: int,
        from_index: int,
        epoch: int,
        proof: bytes,
        content: FollowContent,
        user: str = "",
        cluster: bytes = bytes(16),
        time: int | None = None,
    ) -> None:
        self._build(correlation_id, from_seq, from_index, epoch, proof, content, user, cluster, time)


class FollowPosition(Message, schema=SCHEMA, template_id=72, block_length=40):
    """A follower's position, sent at the start of its stream and every second."""

    __slots__ = ()

    next_seq = Field(UINT64, at=0, id=10070)  # the next to be sent
    end_seq = Field(UINT64, at=8, id=10079)  # the last available
    time = Field(INT64, at=16, id=60)  # of the sender
    cluster = Field(Bytes(16), at=24, id=10081, since=1)  # of the journal being followed

    def __init__(self, *, next_seq: int, end_seq: int, time: int, cluster: bytes = bytes(16)) -> None:
        self._build(next_seq, end_seq, time, cluster)


class FollowEnded(Message, schema=SCHEMA, template_id=73, block_length=17):
    """Ends the stream on this connection."""

    __slots__ = ()

    correlation_id = Field(UINT64, at=0, id=10018)  # Chosen by the client and echoed in the response.
    seq = Field(UINT64, at=8, id=10005)  # position at which to resume; 0 if there is none
    reason = Field(Enumeration(FollowEnd, UINT8), at=16, id=10080)

    def __init__(self, *, correlation_id: int, seq: int, reason: FollowEnd) -> None:
        self._build(correlation_id, seq, reason)


class EventsRequest(Message, schema=SCHEMA, template_id=74, block_length=81):
    """Requests a range of a session's events. Sent in response to the replay service's Challenge."""

    __slots__ = ()

    correlation_id = Field(UINT64, at=0, id=10018)  # Chosen by the client and echoed in the response.
    from_event = Field(UINT64, at=8, id=10068)  # Position of an event among its session's events, from 1.
    to_event = Field(UINT64, at=16, id=10069)  # inclusive
    session = Field(UINT32, at=24, id=10002)  # Never reused; 0 is the sequencer itself.
    epoch = Field(UINT32, at=28, id=10006)  # log epoch in which the previous event was delivered; 0 if unknown
    proof = Field(Bytes(32), at=32, id=10023)  # as in FollowRequest
    # Name in the venue's user list; empty for the holder of the venue key.
    user = Field(Text(16, "ascii"), at=64, id=553)
    # also return the session's commands that carry gateway data
    commands = Field(Enumeration(Boolean, UINT8), at=80, id=10112)

    def __init__(
        self,
        *,
        correlation_id: int,
        from_event: int,
        to_event: int,
        session: int,
        epoch: int,
        proof: bytes,
        user: str,
        commands: Boolean,
    ) -> None:
        self._build(correlation_id, from_event, to_event, session, epoch, proof, user, commands)


class SessionEvents(Message, schema=SCHEMA, template_id=75, block_length=36):
    """Header of a chunk of event rows, with their event numbers in the session."""

    __slots__ = ()

    first_event = Field(UINT64, at=0, id=10082)  # of the first row
    session = Field(UINT32, at=8, id=10002)  # Never reused; 0 is the sequencer itself.
    rows = Field(UINT32, at=12, id=10072)  # number of events in this chunk
    row_bytes = Field(UINT32, at=16, id=10074)  # of one event
    crc = Field(UINT32, at=20, id=10004)  # of the payload
    command_bytes = Field(UINT64, at=24, id=10113)  # of the commands after the events
    epoch = Field(UINT32, at=32, id=10006, since=6)  # log epoch in which the events were emitted

    def __init__(
        self, *, first_event: int, session: int, rows: int, row_bytes: int, crc: int, command_bytes: int, epoch: int = 0
    ) -> None:
        self._build(first_event, session, rows, row_bytes, crc, command_bytes, epoch)


class OrdersRequest(Message, schema=SCHEMA, template_id=76, block_length=72):
    """Requests a session's live orders. Sent in response to the replay service's Challenge."""

    __slots__ = ()

    correlation_id = Field(UINT64, at=0, id=10018)  # Chosen by the client and echoed in the response.
    last_event = Field(UINT64, at=8, id=10083)  # the recorder must have the session's events up to this one
    session = Field(UINT32, at=16, id=10002)  # Never reused; 0 is the sequencer itself.
    # log epoch in which that event was delivered; 0 if a crash cannot have rolled it back
    epoch = Field(UINT32, at=20, id=10006)
    proof = Field(Bytes(32), at=24, id=10023)  # as in FollowRequest
    # Name in the venue's user list; empty for the holder of the venue key.
    user = Field(Text(16, "ascii"), at=56, id=553)

    def __init__(
        self, *, correlation_id: int, last_event: int, session: int, epoch: int, proof: bytes, user: str
    ) -> None:
        self._build(correlation_id, last_event, session, epoch, proof, user)


class SessionOrders(Message, schema=SCHEMA, template_id=77, block_length=28):
    """Header of a chunk of live order rows."""

    __slots__ = ()

    last_event = Field(UINT64, at=0, id=10083)  # the orders are as of this session event
    session = Field(UINT32, at=8, id=10002)  # Never reused; 0 is the sequencer itself.
    rows = Field(UINT32, at=12, id=10072)  # number of orders in this chunk
    rows_left = Field(UINT32, at=16, id=10073)  # orders in later chunks
    row_bytes = Field(UINT32, at=20, id=10074)  # of one order
    crc = Field(UINT32, at=24, id=10004)  # of the rows

    def __init__(self, *, last_event: int, session: int, rows: int, rows_left: int, row_bytes: int, crc: int) -> None:
        self._build(last_event, session, rows, rows_left, row_bytes, crc)


class InstrumentsRequest(Message, schema=SCHEMA, template_id=78, block_length=56):
    """Requests the venue's instruments. Sent in response to the replay service's Challenge."""

    __slots__ = ()

    correlation_id = Field(UINT64, at=0, id=10018)  # Chosen by the client and echoed in the response.
    proof = Field(Bytes(32), at=8, id=10023)  # as in FollowRequest
    # Name in the venue's user list; empty for the holder of the venue key.
    user = Field(Text(16, "ascii"), at=40, id=553)

    def __init__(self, *, correlation_id: int, proof: bytes, user: str) -> None:
        self._build(correlation_id, proof, user)


class Instruments(Message, schema=SCHEMA, template_id=79, block_length=16):
    """Header of a chunk of instrument rows."""

    __slots__ = ()

    rows = Field(UINT32, at=0, id=10072)  # number of instruments in this chunk
    rows_left = Field(UINT32, at=4, id=10073)  # instruments in later chunks
    row_bytes = Field(UINT32, at=8, id=10074)  # of one instrument
    crc = Field(UINT32, at=12, id=10004)  # of the rows

    def __init__(self, *, rows: int, rows_left: int, row_bytes: int, crc: int) -> None:
        self._build(rows, rows_left, row_bytes, crc)


class MarketPacket(Message, schema=SCHEMA, template_id=80, block_length=24):
    """Header of consecutively numbered feed messages. An empty packet is a heartbeat."""

    __slots__ = ()

    feed = Field(UINT64, at=0, id=10091)  # Id of a journal's market data feed: the first bytes of its cluster id.
    first_number = Field(UINT64, at=8, id=10092)  # of the first message, or in a heartbeat of the next one
    instruments = Field(UINT32, at=16, id=10093)  # number listed before the first message
    count = Field(UINT16, at=20, id=10014)  # number of messages
    body_length = Field(UINT16, at=22, id=9)  # of all messages together

    def __init__(self, *, feed: int, first_number: int, instruments: int, count: int, body_length: int) -> None:
        self._build(feed, first_number, instruments, count, body_length)


class SnapshotPacket(Message, schema=SCHEMA, template_id=81, block_length=36):
    """Header of one piece of an instrument's snapshot: feed messages that build it from scratch."""

    __slots__ = ()

    feed = Field(UINT64, at=0, id=10091)  # Id of a journal's market data feed: the first bytes of its cluster id.
    next_number = Field(UINT64, at=8, id=10094)  # first message number not reflected in the snapshot
    instruments = Field(UINT32, at=16, id=10093)  # number listed as of the snapshot
    instrument = Field(UINT32, at=20, id=48)
    piece = Field(UINT32, at=24, id=10095)  # from 0
    pieces = Field(UINT32, at=28, id=10096)
    count = Field(UINT16, at=32, id=10014)  # number of messages
    body_length = Field(UINT16, at=34, id=9)  # of all messages together

    def __init__(
        self,
        *,
        feed: int,
        next_number: int,
        instruments: int,
        instrument: int,
        piece: int,
        pieces: int,
        count: int,
        body_length: int,
    ) -> None:
        self._build(feed, next_number, instruments, instrument, piece, pieces, count, body_length)


class MarketRequest(Message, schema=SCHEMA, template_id=82, block_length=31):
    """A receiver's request for a retransmission or a snapshot."""

    __slots__ = ()

    correlation_id = Field(UINT64, at=0, id=10018)  # Chosen by the client and echoed in the response.
    from_number = Field(UINT64, at=8, id=10097)  # Position of a message in the market data feed, from 1.
    count = Field(UINT32, at=16, id=10098)  # number of messages
    instrument = Field(Optional(UINT32, null=4294967295), at=20, id=48)  # of a snapshot; null for all
    response_stream = Field(INT32, at=24, id=10019)
    protocol_version = Field(UINT16, at=28, id=10020)
    kind = Field(Enumeration(MarketRequestKind, UINT8), at=30, id=10099)
    response_channel = VarText(UINT16, "utf-8", id=10021)

    def __init__(
        self,
        *,
        correlation_id: int,
        from_number: int,
        count: int,
        instrument: int | None = None,
        response_stream: int,
        protocol_version: int,
        kind: MarketRequestKind,
        response_channel: str,
    ) -> None:
        self._build(
            correlation_id, from_number, count, instrument, response_stream, protocol_version, kind, response_channel
        )


class MarketRequestEnded(Message, schema=SCHEMA, template_id=83, block_length=17):
    """Ends the response to a MarketRequest."""

    __slots__ = ()

    correlation_id = Field(UINT64, at=0, id=10018)  # Chosen by the client and echoed in the response.
    number = Field(UINT64, at=8, id=10092)  # the first that was not sent
    reason = Field(Enumeration(MarketRequestEnd, UINT8), at=16, id=10100)

    def __init__(self, *, correlation_id: int, number: int, reason: MarketRequestEnd) -> None:
        self._build(correlation_id, number, reason)


class FeedLag(Message, schema=SCHEMA, template_id=84, block_length=16):
    """Follows the header of a live heartbeat, in the same Aeron message."""

    __slots__ = ()

    # the messages before the heartbeat reflect all commands that were committed this long ago
    lag = Field(INT64, at=0, id=10700)
    uptime = Field(INT64, at=8, id=10701)  # the publisher's monotonic clock; only differences have a meaning

    def __init__(self, *, lag: int, uptime: int) -> None:
        self._build(lag, uptime)


class InstrumentListed(Message, schema=SCHEMA, template_id=90, block_length=59):
    """A new instrument with an empty book."""

    __slots__ = ()

    seq = Field(UINT64, at=0, id=10005)  # Position of a frame in the log, from 1.
    time = Field(INT64, at=8, id=60)  # Nanoseconds since 1970-01-01T00:00:00Z.
    index = Field(UINT32, at=16, id=10007)
    instrument = Field(UINT32, at=20, id=48)
    flags = Field(Flags(MarketFlags, UINT8), at=24, id=10090)
    symbol = Field(Text(16, "ascii"), at=25, id=55)
    tick_size = Field(Nested(Decimal), at=41, id=969)  # the price of one tick
    lot_size = Field(Nested(Decimal), at=50, id=561)  # the quantity of one lot

    def __init__(
        self,
        *,
        seq: int,
        time: int,
        index: int,
        instrument: int,
        flags: MarketFlags,
        symbol: str,
        tick_size: Decimal | decimal.Decimal,
        lot_size: Decimal | decimal.Decimal,
    ) -> None:
        self._build(seq, time, index, instrument, flags, symbol, tick_size, lot_size)


class OrderAdded(Message, schema=SCHEMA, template_id=91, block_length=50):
    """Level 3: an order joins the back of the queue at its price."""

    __slots__ = ()

    seq = Field(UINT64, at=0, id=10005)  # Position of a frame in the log, from 1.
    time = Field(INT64, at=8, id=60)  # Nanoseconds since 1970-01-01T00:00:00Z.
    index = Field(UINT32, at=16, id=10007)
    instrument = Field(UINT32, at=20, id=48)
    flags = Field(Flags(MarketFlags, UINT8), at=24, id=10090)
    order_id = Field(UINT64, at=25, id=37)  # Assigned by the engine: the n-th accepted order has id n.
    price = Field(INT64, at=33, id=44)  # In ticks of the instrument.
    shown_qty = Field(INT64, at=41, id=1138)  # In lots of the instrument.
    side = Field(Enumeration(Side, UINT8), at=49, id=54)

    def __init__(
        self,
        *,
        seq: int,
        time: int,
        index: int,
        instrument: int,
        flags: MarketFlags,
        order_id: int,
        price: int,
        shown_qty: int,
        side: Side,
    ) -> None:
        self._build(seq, time, index, instrument, flags, order_id, price, shown_qty, side)


class OrderExecuted(Message, schema=SCHEMA, template_id=92, block_length=57):
    """Level 3: a resting order has traded."""

    __slots__ = ()

    seq = Field(UINT64, at=0, id=10005)  # Position of a frame in the log, from 1.
    time = Field(INT64, at=8, id=60)  # Nanoseconds since 1970-01-01T00:00:00Z.
    index = Field(UINT32, at=16, id=10007)
    instrument = Field(UINT32, at=20, id=48)
    flags = Field(Flags(MarketFlags, UINT8), at=24, id=10090)
    order_id = Field(UINT64, at=25, id=37)  # Assigned by the engine: the n-th accepted order has id n.
    trade_id = Field(UINT64, at=33, id=1003)  # Assigned by the engine: the n-th trade has id n.
    last_qty = Field(INT64, at=41, id=32)  # In lots of the instrument.
    shown_qty = Field(INT64, at=49, id=1138)  # remaining displayed quantity; at 0 the order leaves the book

    def __init__(
        self,
        *,
        seq: int,
        time: int,
        index: int,
        instrument: int,
        flags: MarketFlags,
        order_id: int,
        trade_id: int,
        last_qty: int,
        shown_qty: int,
    ) -> None:
        self._build(seq, time, index, instrument, flags, order_id, trade_id, last_qty, shown_qty)


class OrderReduced(Message, schema=SCHEMA, template_id=93, block_length=41):
    """Level 3: an order's displayed quantity decreases; it keeps its priority."""

    __slots__ = ()

    seq = Field(UINT64, at=0, id=10005)  # Position of a frame in the log, from 1.
    time = Field(INT64, at=8, id=60)  # Nanoseconds since 1970-01-01T00:00:00Z.
    index = Field(UINT32, at=16, id=10007)
    instrument = Field(UINT32, at=20, id=48)
    flags = Field(Flags(MarketFlags, UINT8), at=24, id=10090)
    order_id = Field(UINT64, at=25, id=37)  # Assigned by the engine: the n-th accepted order has id n.
    shown_qty = Field(INT64, at=33, id=1138)  # the new displayed quantity

    def __init__(
        self, *, seq: int, time: int, index: int, instrument: int, flags: MarketFlags, order_id: int, shown_qty: int
    ) -> None:
        self._build(seq, time, index, instrument, flags, order_id, shown_qty)


class OrderReplaced(Message, schema=SCHEMA, template_id=94, block_length=50):
    """Level 3: an order was amended. If its price changes or it loses priority, it moves to the back of the queue."""

    __slots__ = ()

    seq = Field(UINT64, at=0, id=10005)  # Position of a frame in the log, from 1.
    time = Field(INT64, at=8, id=60)  # Nanoseconds since 1970-01-01T00:00:00Z.
    index = Field(UINT32, at=16, id=10007)
    instrument = Field(UINT32, at=20, id=48)
    flags = Field(Flags(MarketFlags, UINT8), at=24, id=10090)
    order_id = Field(UINT64, at=25, id=37)  # Assigned by the engine: the n-th accepted order has id n.
    price = Field(INT64, at=33, id=44)  # In ticks of the instrument.
    shown_qty = Field(INT64, at=41, id=1138)  # the new displayed quantity
    priority_kept = Field(Enumeration(Boolean, UINT8), at=49, id=10032)

    def __init__(
        self,
        *,
        seq: int,
        time: int,
        index: int,
        instrument: int,
        flags: MarketFlags,
        order_id: int,
        price: int,
        shown_qty: int,
        priority_kept: Boolean,
    ) -> None:
        self._build(seq, time, index, instrument, flags, order_id, price, shown_qty, priority_kept)


class OrderRefreshed(Message, schema=SCHEMA, template_id=95, block_length=51):
    """Level 3: an iceberg displays its next slice, at the back of the queue or, after an auction, in place."""

    __slots__ = ()

    seq = Field(UINT64, at=0, id=10005)  # Position of a frame in the log, from 1.
    time = Field(INT64, at=8, id=60)  # Nanoseconds since 1970-01-01T00:00:00Z.
    index = Field(UINT32, at=16, id=10007)
    instrument = Field(UINT32, at=20, id=48)
    flags = Field(Flags(MarketFlags, UINT8), at=24, id=10090)
    order_id = Field(UINT64, at=25, id=37)  # Assigned by the engine: the n-th accepted order has id n.
    price = Field(INT64, at=33, id=44)  # In ticks of the instrument.
    shown_qty = Field(INT64, at=41, id=1138)  # the new displayed quantity
    side = Field(Enumeration(Side, UINT8), at=49, id=54)
    priority_kept = Field(Enumeration(Boolean, UINT8), at=50, id=10032)

    def __init__(
        self,
        *,
        seq: int,
        time: int,
        index: int,
        instrument: int,
        flags: MarketFlags,
        order_id: int,
        price: int,
        shown_qty: int,
        side: Side,
        priority_kept: Boolean,
    ) -> None:
        self._build(seq, time, index, instrument, flags, order_id, price, shown_qty, side, priority_kept)


class OrderDeleted(Message, schema=SCHEMA, template_id=96, block_length=33):
    """Level 3: an order leaves the book."""

    __slots__ = ()

    seq = Field(UINT64, at=0, id=10005)  # Position of a frame in the log, from 1.
    time = Field(INT64, at=8, id=60)  # Nanoseconds since 1970-01-01T00:00:00Z.
    index = Field(UINT32, at=16, id=10007)
    instrument = Field(UINT32, at=20, id=48)
    flags = Field(Flags(MarketFlags, UINT8), at=24, id=10090)
    order_id = Field(UINT64, at=25, id=37)  # Assigned by the engine: the n-th accepted order has id n.

    def __init__(self, *, seq: int, time: int, index: int, instrument: int, flags: MarketFlags, order_id: int) -> None:
        self._build(seq, time, index, instrument, flags, order_id)


class LevelChanged(Message, schema=SCHEMA, template_id=97, block_length=46):
    """Level 2: the displayed totals at a price after the command. With 0 orders the level is removed."""

    __slots__ = ()

    seq = Field(UINT64, at=0, id=10005)  # Position of a frame in the log, from 1.
    time = Field(INT64, at=8, id=60)  # Nanoseconds since 1970-01-01T00:00:00Z.
    index = Field(UINT32, at=16, id=10007)
    instrument = Field(UINT32, at=20, id=48)
    flags = Field(Flags(MarketFlags, UINT8), at=24, id=10090)
    price = Field(INT64, at=25, id=44)  # In ticks of the instrument.
    quantity = Field(INT64, at=33, id=53)  # In lots of the instrument.
    orders = Field(UINT32, at=41, id=346)
    side = Field(Enumeration(Side, UINT8), at=45, id=54)

    def __init__(
        self,
        *,
        seq: int,
        time: int,
        index: int,
        instrument: int,
        flags: MarketFlags,
        price: int,
        quantity: int,
        orders: int,
        side: Side,
    ) -> None:
        self._build(seq, time, index, instrument, flags, price, quantity, orders, side)


class Traded(Message, schema=SCHEMA, template_id=98, block_length=50):
    """Two orders have traded."""

    __slots__ = ()

    seq = Field(UINT64, at=0, id=10005)  # Position of a frame in the log, from 1.
    time = Field(INT64, at=8, id=60)  # Nanoseconds since 1970-01-01T00:00:00Z.
    index = Field(UINT32, at=16, id=10007)
    instrument = Field(UINT32, at=20, id=48)
    flags = Field(Flags(MarketFlags, UINT8), at=24, id=10090)
    trade_id = Field(UINT64, at=25, id=1003)  # Assigned by the engine: the n-th trade has id n.
    price = Field(INT64, at=33, id=31)  # In ticks of the instrument.
    quantity = Field(INT64, at=41, id=32)  # In lots of the instrument.
    # side of the incoming order; Both in an auction
    aggressor = Field(Enumeration(OptionalSide, UINT8), at=49, id=2446)

    def __init__(
        self,
        *,
        seq: int,
        time: int,
        index: int,
        instrument: int,
        flags: MarketFlags,
        trade_id: int,
        price: int,
        quantity: int,
        aggressor: OptionalSide,
    ) -> None:
        self._build(seq, time, index, instrument, flags, trade_id, price, quantity, aggressor)


class TradeBroken(Message, schema=SCHEMA, template_id=99, block_length=49):
    """A trade was voided; the books are unchanged."""

    __slots__ = ()

    seq = Field(UINT64, at=0, id=10005)  # Position of a frame in the log, from 1.
    time = Field(INT64, at=8, id=60)  # Nanoseconds since 1970-01-01T00:00:00Z.
    index = Field(UINT32, at=16, id=10007)
    instrument = Field(UINT32, at=20, id=48)
    flags = Field(Flags(MarketFlags, UINT8), at=24, id=10090)
    trade_id = Field(UINT64, at=25, id=1003)  # Assigned by the engine: the n-th trade has id n.
    price = Field(INT64, at=33, id=31)  # In ticks of the instrument.
    quantity = Field(INT64, at=41, id=32)  # In lots of the instrument.

    def __init__(
        self,
        *,
        seq: int,
        time: int,
        index: int,
        instrument: int,
        flags: MarketFlags,
        trade_id: int,
        price: int,
        quantity: int,
    ) -> None:
        self._build(seq, time, index, instrument, flags, trade_id, price, quantity)


class MarketPhase(Message, schema=SCHEMA, template_id=100, block_length=26):
    """The instrument has entered this phase."""

    __slots__ = ()

    seq = Field(UINT64, at=0, id=10005)  # Position of a frame in the log, from 1.
    time = Field(INT64, at=8, id=60)  # Nanoseconds since 1970-01-01T00:00:00Z.
    index = Field(UINT32, at=16, id=10007)
    instrument = Field(UINT32, at=20, id=48)
    flags = Field(Flags(MarketFlags, UINT8), at=24, id=10090)
    phase = Field(Enumeration(TradingPhase, UINT8), at=25, id=625)

    def __init__(
        self, *, seq: int, time: int, index: int, instrument: int, flags: MarketFlags, phase: TradingPhase
    ) -> None:
        self._build(seq, time, index, instrument, flags, phase)


class AuctionResult(Message, schema=SCHEMA, template_id=101, block_length=41):
    """A crossed book was uncrossed; the trades follow."""

    __slots__ = ()

    seq = Field(UINT64, at=0, id=10005)  # Position of a frame in the log, from 1.
    time = Field(INT64, at=8, id=60)  # Nanoseconds since 1970-01-01T00:00:00Z.
    index = Field(UINT32, at=16, id=10007)
    instrument = Field(UINT32, at=20, id=48)
    flags = Field(Flags(MarketFlags, UINT8), at=24, id=10090)
    price = Field(INT64, at=25, id=31)  # In ticks of the instrument.
    volume = Field(INT64, at=33, id=10101)  # In lots of the instrument.

    def __init__(
        self, *, seq: int, time: int, index: int, instrument: int, flags: MarketFlags, price: int, volume: int
    ) -> None:
        self._build(seq, time, index, instrument, flags, price, volume)


class Indicative(Message, schema=SCHEMA, template_id=102, block_length=49):
    """Indicative auction result at the end of this block; the price is null if nothing would trade."""

    __slots__ = ()

    seq = Field(UINT64, at=0, id=10005)  # Position of a frame in the log, from 1.
    time = Field(INT64, at=8, id=60)  # Nanoseconds since 1970-01-01T00:00:00Z.
    index = Field(UINT32, at=16, id=10007)
    instrument = Field(UINT32, at=20, id=48)
    flags = Field(Flags(MarketFlags, UINT8), at=24, id=10090)
    price = Field(Optional(INT64, null=-9223372036854775808), at=25, id=44)  # Null for none, as in a market order.
    volume = Field(INT64, at=33, id=10101)  # In lots of the instrument.
    surplus = Field(INT64, at=41, id=10102)  # positive on the buy side, negative on the sell side

    def __init__(
        self,
        *,
        seq: int,
        time: int,
        index: int,
        instrument: int,
        flags: MarketFlags,
        price: int | None = None,
        volume: int,
        surplus: int,
    ) -> None:
        self._build(seq, time, index, instrument, flags, price, volume, surplus)


class Statistics(Message, schema=SCHEMA, template_id=103, block_length=73):
    """Trading statistics of the day so far."""

    __slots__ = ()

    seq = Field(UINT64, at=0, id=10005)  # Position of a frame in the log, from 1.
    time = Field(INT64, at=8, id=60)  # Nanoseconds since 1970-01-01T00:00:00Z.
    index = Field(UINT32, at=16, id=10007)
    instrument = Field(UINT32, at=20, id=48)
    flags = Field(Flags(MarketFlags, UINT8), at=24, id=10090)
    open = Field(Optional(INT64, null=-9223372036854775808), at=25, id=1025)  # Null for none, as in a market order.
    high = Field(Optional(INT64, null=-9223372036854775808), at=33, id=332)  # Null for none, as in a market order.
    low = Field(Optional(INT64, null=-9223372036854775808), at=41, id=333)  # Null for none, as in a market order.
    last = Field(Optional(INT64, null=-9223372036854775808), at=49, id=31)  # Null for none, as in a market order.
    volume = Field(INT64, at=57, id=387)  # In lots of the instrument.
    trades = Field(UINT64, at=65, id=2490)

    def __init__(
        self,
        *,
        seq: int,
        time: int,
        index: int,
        instrument: int,
        flags: MarketFlags,
        open: int | None = None,
        high: int | None = None,
        low: int | None = None,
        last: int | None = None,
        volume: int,
        trades: int,
    ) -> None:
        self._build(seq, time, index, instrument, flags, open, high, low, last, volume, trades)


class CancelOrderExtended(Message, schema=SCHEMA, template_id=110, block_length=21):
    """FIX F. A cancel that identifies its order by either id. The order must match every field that is set."""

    __slots__ = ()

    order_id = Field(UINT64, at=0, id=37)  # 0 to look the order up by origClOrdId
    orig_cl_ord_id = Field(UINT64, at=8, id=41)  # 0 if orderId alone identifies the order
    instrument = Field(Optional(UINT32, null=4294967295), at=16, id=48)  # expected; null for any
    side = Field(Enumeration(OptionalSide, UINT8), at=20, id=54)  # expected

    def __init__(
        self, *, order_id: int, orig_cl_ord_id: int, instrument: int | None = None, side: OptionalSide
    ) -> None:
        self._build(order_id, orig_cl_ord_id, instrument, side)


class ReplaceOrderExtended(Message, schema=SCHEMA, template_id=111, block_length=89):
    """FIX G. A replace that identifies its order like CancelOrderExtended. The order must have the expected terms."""

    __slots__ = ()

    order_id = Field(UINT64, at=0, id=37)  # 0 to look the order up by origClOrdId
    orig_cl_ord_id = Field(UINT64, at=8, id=41)  # 0 if orderId alone identifies the order
    cl_ord_id = Field(UINT64, at=16, id=11)  # the order's new client order id; 0 for no change
    price = Field(Optional(INT64, null=-9223372036854775808), at=24, id=44)  # null for no change
    # new value for a Stop order, expected value for any other; null for no change
    stop_px = Field(Optional(INT64, null=-9223372036854775808), at=32, id=99)
    # new total, including the filled quantity; null for no change
    order_qty = Field(Optional(INT64, null=-9223372036854775808), at=40, id=38)
    # Value that the order must have; 0 if it must have none, null for any.
    display_qty = Field(Optional(INT64, null=-9223372036854775808), at=48, id=1138)
    # Value that the order must have; 0 if it must have none, null for any.
    expire_time = Field(Optional(INT64, null=-9223372036854775808), at=56, id=126)
    # Value that the order must have; 0 if it must have none, null for any.
    account = Field(Optional(INT64, null=-9223372036854775808), at=64, id=1)
    # Value that the order must have; 0 if it must have none, null for any.
    self_trade_group = Field(Optional(INT64, null=-9223372036854775808), at=72, id=2362)
    instrument = Field(Optional(UINT32, null=4294967295), at=80, id=48)  # expected; null for any
    side = Field(Enumeration(OptionalSide, UINT8), at=84, id=54)  # expected
    ord_type = Field(Optional(UINT8, null=255), at=85, id=40)  # a triggered StopLimit counts as Limit
    # Enum or set value that the order must have; null for any.
    time_in_force = Field(Optional(UINT8, null=255), at=86, id=59)
    # Enum or set value that the order must have; null for any.
    instructions = Field(Optional(UINT8, null=255), at=87, id=18)
    # Enum or set value that the order must have; null for any.
    self_trade_prevention = Field(Optional(UINT8, null=255), at=88, id=2964)

    def __init__(
        self,
        *,
        order_id: int,
        orig_cl_ord_id: int,
        cl_ord_id: int,
        price: int | None = None,
        stop_px: int | None = None,
        order_qty: int | None = None,
        display_qty: int | None = None,
        expire_time: int | None = None,
        account: int | None = None,
        self_trade_group: int | None = None,
        instrument: int | None = None,
        side: OptionalSide,
        ord_type: int | None = None,
        time_in_force: int | None = None,
        instructions: int | None = None,
        self_trade_prevention: int | None = None,
    ) -> None:
        self._build(
            order_id,
            orig_cl_ord_id,
            cl_ord_id,
            price,
            stop_px,
            order_qty,
            display_qty,
            expire_time,
            account,
            self_trade_group,
            instrument,
            side,
            ord_type,
            time_in_force,
            instructions,
            self_trade_prevention,
        )


class SetUserStatus(Message, schema=SCHEMA, template_id=112, block_length=21):
    """Disables, enables, kills or releases a user in all of its sessions."""

    __slots__ = ()

    user = Field(Text(16, "ascii"), at=0, id=553)  # empty if session is given
    # instead of user: the session's tenant or, if it has none, its user; otherwise 0
    session = Field(UINT32, at=16, id=10002)
    action = Field(Enumeration(UserAction, UINT8), at=20, id=10123)

    def __init__(self, *, user: str, session: int, action: UserAction) -> None:
        self._build(user, session, action)


class NamedSessionsRequest(Message, schema=SCHEMA, template_id=113, block_length=56):
    """Requests the user's named sessions. Sent in response to the replay service's Challenge."""

    __slots__ = ()

    correlation_id = Field(UINT64, at=0, id=10018)  # Chosen by the client and echoed in the response.
    proof = Field(Bytes(32), at=8, id=10023)  # as in FollowRequest
    # Name in the venue's user list; empty for the holder of the venue key.
    user = Field(Text(16, "ascii"), at=40, id=553)

    def __init__(self, *, correlation_id: int, proof: bytes, user: str) -> None:
        self._build(correlation_id, proof, user)


class NamedSessions(Message, schema=SCHEMA, template_id=114, block_length=16):
    """Header of a chunk of named session rows."""

    __slots__ = ()

    rows = Field(UINT32, at=0, id=10072)  # number of sessions in this chunk
    rows_left = Field(UINT32, at=4, id=10073)  # sessions in later chunks
    row_bytes = Field(UINT32, at=8, id=10074)  # of one session
    crc = Field(UINT32, at=12, id=10004)  # of the rows

    def __init__(self, *, rows: int, rows_left: int, row_bytes: int, crc: int) -> None:
        self._build(rows, rows_left, row_bytes, crc)


class CheckpointRequest(Message, schema=SCHEMA, template_id=115, block_length=68):
    """Requests a session's checkpoint. Sent in response to the replay service's Challenge."""

    __slots__ = ()

    correlation_id = Field(UINT64, at=0, id=10018)  # Chosen by the client and echoed in the response.
    last_event = Field(UINT64, at=8, id=10083)  # the newest checkpoint at or before this event is wanted
    session = Field(UINT32, at=16, id=10002)  # Never reused; 0 is the sequencer itself.
    proof = Field(Bytes(32), at=20, id=10023)  # as in FollowRequest
    # Name in the venue's user list; empty for the holder of the venue key.
    user = Field(Text(16, "ascii"), at=52, id=553)

    def __init__(self, *, correlation_id: int, last_event: int, session: int, proof: bytes, user: str) -> None:
        self._build(correlation_id, last_event, session, proof, user)


class SessionCheckpoint(Message, schema=SCHEMA, template_id=116, block_length=24):
    """Header of a chunk of a session's checkpoint."""

    __slots__ = ()

    last_event = Field(UINT64, at=0, id=10083)  # the checkpoint is as of this session event
    bytes_left = Field(UINT64, at=8, id=10139)  # in later chunks
    session = Field(UINT32, at=16, id=10002)  # Never reused; 0 is the sequencer itself.
    crc = Field(UINT32, at=20, id=10004)  # of the payload

    def __init__(self, *, last_event: int, bytes_left: int, session: int, crc: int) -> None:
        self._build(last_event, bytes_left, session, crc)


class AmendInstrument(Message, schema=SCHEMA, template_id=117, block_length=42):
    """Continues an instrument with other terms under a new id, and retires its old id."""

    __slots__ = ()

    instrument = Field(UINT32, at=0, id=48)
    successor = Field(UINT32, at=4, id=10170)  # an unused id above the old one
    symbol = Field(Text(16, "ascii"), at=8, id=55)
    tick_size = Field(Nested(Decimal), at=24, id=969)  # the price of one tick
    lot_size = Field(Nested(Decimal), at=33, id=561)  # the quantity of one lot

    def __init__(
        self,
        *,
        instrument: int,
        successor: int,
        symbol: str,
        tick_size: Decimal | decimal.Decimal,
        lot_size: Decimal | decimal.Decimal,
    ) -> None:
        self._build(instrument, successor, symbol, tick_size, lot_size)


class DelistInstrument(Message, schema=SCHEMA, template_id=118, block_length=4):
    """Closes an instrument permanently, cancels its orders and frees its symbol."""

    __slots__ = ()

    instrument = Field(UINT32, at=0, id=48)

    def __init__(self, *, instrument: int) -> None:
        self._build(instrument)


class RaftMessage(Message, schema=SCHEMA, template_id=120, block_length=90):
    """A message of Raft. An Append may be followed by one block, as a segment stores it."""

    __slots__ = ()

    # Random id of a journal, chosen at creation and shared by all nodes of a cluster.
    cluster = Field(Bytes(16), at=0, id=10081)
    term = Field(UINT64, at=16, id=10011)
    index = Field(UINT64, at=24, id=10010)  # Position of a block in the log, from 1.
    log_term = Field(UINT64, at=32, id=10124)  # term of the block at index
    commit = Field(UINT64, at=40, id=10125)  # Position of a block in the log, from 1.
    commit_term = Field(UINT64, at=48, id=10126)  # term of the block at commit
    reject_hint = Field(UINT64, at=56, id=10127)  # the last block that may match
    # the log's time at the sender, if it knows it
    time = Field(Optional(INT64, null=-9223372036854775808), at=64, id=60)
    membership_term = Field(UINT64, at=72, id=10140)  # of the sender's membership
    membership_number = Field(UINT32, at=80, id=10141)  # of that membership; 0 if it knows none
    body_length = Field(UINT32, at=84, id=9)  # of the block
    kind = Field(Enumeration(RaftKind, UINT8), at=88, id=10128)
    reject = Field(Enumeration(Boolean, UINT8), at=89, id=10129)

    def __init__(
        self,
        *,
        cluster: bytes,
        term: int,
        index: int,
        log_term: int,
        commit: int,
        commit_term: int,
        reject_hint: int,
        time: int | None = None,
        membership_term: int,
        membership_number: int,
        body_length: int,
        kind: RaftKind,
        reject: Boolean,
    ) -> None:
        self._build(
            cluster,
            term,
            index,
            log_term,
            commit,
            commit_term,
            reject_hint,
            time,
            membership_term,
            membership_number,
            body_length,
            kind,
            reject,
        )


class MemberStatus(Message, schema=SCHEMA, template_id=121, block_length=251):
    """A member's periodic report of its progress and its state hash."""

    __slots__ = ()

    # Random id of a journal, chosen at creation and shared by all nodes of a cluster.
    cluster = Field(Bytes(16), at=0, id=10081)
    term = Field(UINT64, at=16, id=10011)
    leader = Field(UINT64, at=24, id=10130)  # Id of a member of a cluster; 0 for none.
    index = Field(UINT64, at=32, id=10010)  # of the last block in its log
    commit = Field(UINT64, at=40, id=10125)  # Position of a block in the log, from 1.
    checkpointed = Field(UINT64, at=48, id=10131)  # of the last block in its segments
    seq = Field(UINT64, at=56, id=10005)  # of the last frame of the last block that it has executed
    state_hash = Field(UINT64, at=64, id=10071)  # after that frame
    settings_digest = Field(UINT64, at=72, id=10133)  # of the settings that must be equal on all members
    membership_term = Field(UINT64, at=80, id=10140)  # of the membership on its disk
    membership_number = Field(UINT32, at=88, id=10141)  # of that membership; 0 if it knows none
    logic_version_max = Field(UINT32, at=92, id=10142)  # the highest that it supports
    voters = Field(Bytes(16), at=96, id=10143)  # Member ids as uint16, ascending and padded with zeros.
    learners = Field(Bytes(16), at=112, id=10144)  # Member ids as uint16, ascending and padded with zeros.
    participants = Field(Bytes(16), at=128, id=10132)  # the members that it knows to have taken part
    connected = Field(Bytes(16), at=144, id=10145)  # the members whose reports it receives
    last_member = Field(UINT16, at=160, id=10146)  # the highest id that a member has had
    role = Field(Enumeration(MemberRole, UINT8), at=162, id=10134)
    # false while it is stopping or its disk is full or stalled
    healthy = Field(Enumeration(Boolean, UINT8), at=163, id=10135)
    wall_time = Field(INT64, at=164, id=10411, since=7)  # by its own wall clock
    durable_term = Field(UINT64, at=172, id=10412, since=7)  # the term on its disk
    log_term = Field(UINT64, at=180, id=10124, since=7)  # term of the block at index
    commit_term = Field(UINT64, at=188, id=10126, since=7)  # term of the block at commit
    commit_hash = Field(UINT64, at=196, id=10413, since=7)  # the first bytes of that block's hash
    lost_term = Field(UINT64, at=204, id=10414, since=7)  # the highest term that the block at lostIndex can have
    # the last block that it may have acknowledged but cannot read; 0 for none
    lost_index = Field(UINT64, at=212, id=10415, since=7)
    lost_durable_index = Field(UINT64, at=220, id=10419, since=7)  # the last such block that no torn write explains
    forked = Field(Bytes(16), at=228, id=10416, since=7)  # the members whose committed blocks differ from its own
    # number of hosts whose clients reach it, but not the leader
    stranded_hosts = Field(UINT16, at=244, id=10417, since=7)
    # true while it does not do its job, or has recently failed as the leader
    impaired = Field(Enumeration(Boolean, UINT8), at=246, id=10418, since=7)
    # commands per second that its recorder and publisher can take; 0 unless they are behind
    intake_limit = Field(UINT32, at=247, id=10711, since=8)

    def __init__(
        self,
        *,
        cluster: bytes,
        term: int,
        leader: int,
        index: int,
        commit: int,
        checkpointed: int,
        seq: int,
        state_hash: int,
        settings_digest: int,
        membership_term: int,
        membership_number: int,
        logic_version_max: int,
        voters: bytes,
        learners: bytes,
        participants: bytes,
        connected: bytes,
        last_member: int,
        role: MemberRole,
        healthy: Boolean,
        wall_time: int = 0,
        durable_term: int = 0,
        log_term: int = 0,
        commit_term: int = 0,
        commit_hash: int = 0,
        lost_term: int = 0,
        lost_index: int = 0,
        lost_durable_index: int = 0,
        forked: bytes = bytes(16),
        stranded_hosts: int = 0,
        impaired: Boolean = Boolean.FALSE,
        intake_limit: int = 0,
    ) -> None:
        self._build(
            cluster,
            term,
            leader,
            index,
            commit,
            checkpointed,
            seq,
            state_hash,
            settings_digest,
            membership_term,
            membership_number,
            logic_version_max,
            voters,
            learners,
            participants,
            connected,
            last_member,
            role,
            healthy,
            wall_time,
            durable_term,
            log_term,
            commit_term,
            commit_hash,
            lost_term,
            lost_index,
            lost_durable_index,
            forked,
            stranded_hosts,
            impaired,
            intake_limit,
        )


class DraftCalendarOffset(Message, schema=SCHEMA, template_id=130, block_length=8):
    """Appends an offset from UTC to the draft of a calendar, in ascending order."""

    __slots__ = ()

    since_seconds = Field(UINT32, at=0, id=10400)  # Unix time from which it applies; 0 starts a new draft
    offset_seconds = Field(INT32, at=4, id=10401)  # local time minus UTC

    def __init__(self, *, since_seconds: int, offset_seconds: int) -> None:
        self._build(since_seconds, offset_seconds)


class DraftCalendarPhase(Message, schema=SCHEMA, template_id=131, block_length=10):
    """Appends a phase change to the draft, ascending by date, weekday and second."""

    __slots__ = ()

    date = Field(UINT32, at=0, id=10402)  # days since 1970-01-01; 0 for a weekly change
    weekday = Field(UINT8, at=4, id=10403)  # 1 (Monday) to 7; 0 for a change on a date
    second = Field(UINT32, at=5, id=10404)  # local time of day
    phase = Field(Enumeration(TradingPhase, UINT8), at=9, id=625)

    def __init__(self, *, date: int, weekday: int, second: int, phase: TradingPhase) -> None:
        self._build(date, weekday, second, phase)


class SetCalendar(Message, schema=SCHEMA, template_id=132, block_length=68):
    """Makes the session's draft a calendar, or removes a calendar."""

    __slots__ = ()

    calendar = Field(Text(16, "ascii"), at=0, id=10405)
    zone = Field(Text(48, "ascii"), at=16, id=10406)  # empty to remove the calendar
    entries = Field(UINT32, at=64, id=10407)  # number of entries that the draft must have; 0 to remove the calendar

    def __init__(self, *, calendar: str, zone: str, entries: int) -> None:
        self._build(calendar, zone, entries)


class AssignCalendar(Message, schema=SCHEMA, template_id=133, block_length=20):
    """Makes an instrument follow a calendar."""

    __slots__ = ()

    instrument = Field(UINT32, at=0, id=48)
    calendar = Field(Text(16, "ascii"), at=4, id=10405)  # empty for none

    def __init__(self, *, instrument: int, calendar: str) -> None:
        self._build(instrument, calendar)


class Publish(Message, schema=SCHEMA, template_id=140, block_length=12):
    """A user's message. An Origin goes between its fixed part and the topic."""

    __slots__ = ()

    reply_to = Field(UINT64, at=0, id=10470)  # of the request; 0 unless this is a reply
    recipient = Field(UINT32, at=8, id=10471)  # the sender of that request; 0 unless this is a reply
    # at most 64 bytes, without control characters; empty in a probe, which nobody receives
    topic = VarText(UINT16, "utf-8", id=10472)
    payload = VarBytes(UINT16, id=10473)  # at most 16,000 bytes; in a probe, empty or a service record

    def __init__(self, *, reply_to: int, recipient: int, topic: str, payload: bytes) -> None:
        self._build(reply_to, recipient, topic, payload)


class ReportTrade(Message, schema=SCHEMA, template_id=141, block_length=23):
    """Records a trade that was matched elsewhere. It has no parties and changes no order."""

    __slots__ = ()

    last_px = Field(INT64, at=0, id=31)  # the nearest tick
    last_qty = Field(INT64, at=8, id=32)  # In lots of the instrument.
    instrument = Field(UINT32, at=16, id=48)
    aggressor = Field(Enumeration(OptionalSide, UINT8), at=20, id=2446)  # Both if there is none, or it is unknown
    kind = Field(Enumeration(TradeKind, UINT8), at=21, id=10474)  # any but Matched
    price_offset = Field(INT8, at=22, id=10475)  # the exact price minus lastPx, in hundredths of a tick from -50 to 50

    def __init__(
        self,
        *,
        last_px: int,
        last_qty: int,
        instrument: int,
        aggressor: OptionalSide,
        kind: TradeKind,
        price_offset: int,
    ) -> None:
        self._build(last_px, last_qty, instrument, aggressor, kind, price_offset)


class ReportExecution(Message, schema=SCHEMA, template_id=142, block_length=16):
    """A ReduceOrder with the reason Executed. It adds no volume; ReportTrade does."""

    __slots__ = ()

    orig_cl_ord_id = Field(UINT64, at=0, id=41)  # Assigned by the client; unique among the session's live orders.
    quantity = Field(INT64, at=8, id=32)  # quantity to remove

    def __init__(self, *, orig_cl_ord_id: int, quantity: int) -> None:
        self._build(orig_cl_ord_id, quantity)


class SetLastPrice(Message, schema=SCHEMA, template_id=143, block_length=20):
    """Sets the last price of an instrument that follows another market, and triggers its stops."""

    __slots__ = ()

    last_px = Field(INT64, at=0, id=31)  # 0 keeps the last price
    # up to this much of a crossed book first trades at that price, as in an auction
    uncross_qty = Field(INT64, at=8, id=10820)
    instrument = Field(UINT32, at=16, id=48)

    def __init__(self, *, last_px: int, uncross_qty: int, instrument: int) -> None:
        self._build(last_px, uncross_qty, instrument)


class ReportAggressor(Message, schema=SCHEMA, template_id=144, block_length=30):
    """An immediate-or-cancel limit order for another market's aggressor. Its trades trigger no stop."""

    __slots__ = ()

    cl_ord_id = Field(UINT64, at=0, id=11)  # Assigned by the client; unique among the session's live orders.
    price = Field(INT64, at=8, id=44)  # In ticks of the instrument.
    order_qty = Field(INT64, at=16, id=38)  # In lots of the instrument.
    instrument = Field(UINT32, at=24, id=48)
    side = Field(Enumeration(Side, UINT8), at=28, id=54)
    self_trade_prevention = Field(Enumeration(SelfTradePrevention, UINT8), at=29, id=2964)

    def __init__(
        self,
        *,
        cl_ord_id: int,
        price: int,
        order_qty: int,
        instrument: int,
        side: Side,
        self_trade_prevention: SelfTradePrevention,
    ) -> None:
        self._build(cl_ord_id, price, order_qty, instrument, side, self_trade_prevention)


class FixSessionsRequest(Message, schema=SCHEMA, template_id=150, block_length=56):
    """Requests the FIX sessions that the user may log on to. Sent in response to the replay service's Challenge."""

    __slots__ = ()

    correlation_id = Field(UINT64, at=0, id=10018)  # Chosen by the client and echoed in the response.
    proof = Field(Bytes(32), at=8, id=10023)  # as in FollowRequest
    # Name in the venue's user list; empty for the holder of the venue key.
    user = Field(Text(16, "ascii"), at=40, id=553)

    def __init__(self, *, correlation_id: int, proof: bytes, user: str) -> None:
        self._build(correlation_id, proof, user)


class StateQuery(Message, schema=SCHEMA, template_id=151, block_length=16):
    """Follows a Logon in place of a Claim. Opens no session, and requests a StateReport."""

    __slots__ = ()

    symbol = Field(Text(16, "ascii"), at=0, id=55)  # the symbol to look up; empty for none

    def __init__(self, *, symbol: str) -> None:
        self._build(symbol)


class StateReport(Message, schema=SCHEMA, template_id=152, block_length=36):
    """The response to a StateQuery, sent once the node has confirmed that it leads."""

    __slots__ = ()

    correlation_id = Field(UINT64, at=0, id=10018)  # Chosen by the client and echoed in the response.
    seq = Field(UINT64, at=8, id=10005)  # covers all that was acknowledged before the query
    instrument = Field(UINT32, at=16, id=48)  # the first one with the symbol
    count = Field(UINT32, at=20, id=10014)  # of the listed instruments with the symbol
    epoch = Field(UINT32, at=24, id=10006, since=8)  # of the command with that seq
    # of that command; with the epoch it identifies the history
    time = Field(Optional(INT64, null=-9223372036854775808), at=28, id=60, since=8)

    def __init__(
        self, *, correlation_id: int, seq: int, instrument: int, count: int, epoch: int = 0, time: int | None = None
    ) -> None:
        self._build(correlation_id, seq, instrument, count, epoch, time)


class MemberAddresses(Message, schema=SCHEMA, template_id=153, block_length=32):
    """The advertised channels of one member. One message holds those of all members."""

    __slots__ = ()

    # Random id of a journal, chosen at creation and shared by all nodes of a cluster.
    cluster = Field(Bytes(16), at=0, id=10081)
    sender = Field(UINT64, at=16, id=10440)  # Id of a member of a cluster; 0 for none.
    member = Field(UINT64, at=24, id=10302)  # Id of a member of a cluster; 0 for none.
    ingress = VarText(UINT16, "utf-8", id=10441)  # its UDP channels, separated by spaces
    recorder = VarText(UINT16, "utf-8", id=10442)  # empty for none, like the following
    market_channel = VarText(UINT16, "utf-8", id=10443)
    market_requests = VarText(UINT16, "utf-8", id=10444)

    def __init__(
        self,
        *,
        cluster: bytes,
        sender: int,
        member: int,
        ingress: str,
        recorder: str,
        market_channel: str,
        market_requests: str,
    ) -> None:
        self._build(cluster, sender, member, ingress, recorder, market_channel, market_requests)


class Throttle(Message, schema=SCHEMA, template_id=154, block_length=20):
    """Back pressure for one session, until the next Throttle or logon."""

    __slots__ = ()

    # the last number for a new order, a replace or a message; all ones for no limit
    order_limit = Field(UINT64, at=0, id=10710)
    reserve_limit = Field(UINT64, at=8, id=10712)  # the last number for any other command
    session = Field(UINT32, at=16, id=10002)  # Never reused; 0 is the sequencer itself.

    def __init__(self, *, order_limit: int, reserve_limit: int, session: int) -> None:
        self._build(order_limit, reserve_limit, session)


class AwaitReplies(Message, schema=SCHEMA, template_id=155, block_length=8):
    """Asks the node to forward the replies to a session's requests, until its logon ends."""

    __slots__ = ()

    session = Field(UINT32, at=0, id=10002)  # Never reused; 0 is the sequencer itself.
    session_epoch = Field(UINT32, at=4, id=10003)  # Incremented at each restart (log epoch) or logon (session epoch).

    def __init__(self, *, session: int, session_epoch: int) -> None:
        self._build(session, session_epoch)


class Reply(Message, schema=SCHEMA, template_id=156, block_length=53):
    """Header of a reply to a session's request. The Publish follows as it is logged."""

    __slots__ = ()

    seq = Field(UINT64, at=0, id=10005)  # of the reply; 0 without a body
    time = Field(INT64, at=8, id=60)  # Nanoseconds since 1970-01-01T00:00:00Z.
    reply_to = Field(UINT64, at=16, id=10470)  # of the request; 0 if the node has stopped forwarding
    recipient = Field(UINT32, at=24, id=10471)  # Never reused; 0 is the sequencer itself.
    session = Field(UINT32, at=28, id=10002)  # the sender of the reply
    user = Field(Text(16, "ascii"), at=32, id=553)  # the owner of that session
    body_length = Field(UINT32, at=48, id=9)  # 0 if forwarding has stopped, or a recorder no longer has the request
    # the venue has reservations: this answers only a request on its own topic
    needs_same_topic = Field(Enumeration(Boolean, UINT8), at=52, id=10761)

    def __init__(
        self,
        *,
        seq: int,
        time: int,
        reply_to: int,
        recipient: int,
        session: int,
        user: str,
        body_length: int,
        needs_same_topic: Boolean,
    ) -> None:
        self._build(seq, time, reply_to, recipient, session, user, body_length, needs_same_topic)


class RepliesRequest(Message, schema=SCHEMA, template_id=157, block_length=56):
    """Requests the first reply to each of some requests. The response is Reply frames in FundsChunk messages."""

    __slots__ = ()

    correlation_id = Field(UINT64, at=0, id=10018)  # Chosen by the client and echoed in the response.
    proof = Field(Bytes(32), at=8, id=10023)  # as in FollowRequest
    # Name in the venue's user list; empty for the holder of the venue key.
    user = Field(Text(16, "ascii"), at=40, id=553)
    requests = VarBytes(UINT16, id=10760)  # at most 64, each a seq (uint64) and the session that sent it (uint32)

    def __init__(self, *, correlation_id: int, proof: bytes, user: str, requests: bytes) -> None:
        self._build(correlation_id, proof, user, requests)


class DefineAsset(Message, schema=SCHEMA, template_id=160, block_length=17):
    """Defines an asset that wallets can hold."""

    __slots__ = ()

    asset = Field(Text(16, "ascii"), at=0, id=15)
    decimals = Field(UINT8, at=16, id=10480)  # 0 to 18

    def __init__(self, *, asset: str, decimals: int) -> None:
        self._build(asset, decimals)


class DefineFundedInstrument(Message, schema=SCHEMA, template_id=161, block_length=82):
    """Like DefineInstrument, for an instrument whose orders need funds."""

    __slots__ = ()

    instrument = Field(UINT32, at=0, id=48)
    symbol = Field(Text(16, "ascii"), at=4, id=55)
    tick_size = Field(Nested(Decimal), at=20, id=969)  # the price of one tick
    lot_size = Field(Nested(Decimal), at=29, id=561)  # the quantity of one lot
    base_asset = Field(Text(16, "ascii"), at=38, id=10481)  # the asset that is traded
    quote_asset = Field(Text(16, "ascii"), at=54, id=10482)  # the asset of prices and fees
    maker_fee = Field(INT32, at=70, id=10483)  # Millionths of a trade's value; negative for a rebate.
    taker_fee = Field(INT32, at=74, id=10484)  # Millionths of a trade's value; negative for a rebate.
    fee_cap = Field(INT32, at=78, id=10485)  # the highest rate that anyone pays

    def __init__(
        self,
        *,
        instrument: int,
        symbol: str,
        tick_size: Decimal | decimal.Decimal,
        lot_size: Decimal | decimal.Decimal,
        base_asset: str,
        quote_asset: str,
        maker_fee: int,
        taker_fee: int,
        fee_cap: int,
    ) -> None:
        self._build(instrument, symbol, tick_size, lot_size, base_asset, quote_asset, maker_fee, taker_fee, fee_cap)


class SetFees(Message, schema=SCHEMA, template_id=162, block_length=29):
    """Sets the fee rates of an instrument, or of an owner in one or all instruments."""

    __slots__ = ()

    instrument = Field(Optional(UINT32, null=4294967295), at=0, id=48)  # null for all
    # both rates are null to remove an owner's rates
    maker_fee = Field(Optional(INT32, null=-2147483648), at=4, id=10483)
    taker_fee = Field(Optional(INT32, null=-2147483648), at=8, id=10484)  # A FeeRate; null for none.
    # Name in the venue's user list; empty for the holder of the venue key.
    owner = Field(Text(16, "ascii"), at=12, id=10478)
    has_owner = Field(Enumeration(Boolean, UINT8), at=28, id=10486)  # false for the instrument's own rates

    def __init__(
        self,
        *,
        instrument: int | None = None,
        maker_fee: int | None = None,
        taker_fee: int | None = None,
        owner: str,
        has_owner: Boolean,
    ) -> None:
        self._build(instrument, maker_fee, taker_fee, owner, has_owner)


class Deposit(Message, schema=SCHEMA, template_id=163, block_length=77):
    """Credits a wallet."""

    __slots__ = ()

    source = Field(Text(16, "ascii"), at=0, id=10476)  # Name of a system that numbers its transfers.
    number = Field(UINT64, at=16, id=10477)  # Position of a transfer in its source, from 1.
    # Name in the venue's user list; empty for the holder of the venue key.
    owner = Field(Text(16, "ascii"), at=24, id=10478)
    asset = Field(Text(16, "ascii"), at=40, id=15)
    account = Field(UINT32, at=56, id=1)  # Chosen by the client and echoed by the engine.
    amount = Field(Nested(Amount), at=60, id=10479)

    def __init__(self, *, source: str, number: int, owner: str, asset: str, account: int, amount: Amount) -> None:
        self._build(source, number, owner, asset, account, amount)


class Withdraw(Message, schema=SCHEMA, template_id=164, block_length=77):
    """Holds an amount until SettleWithdrawal."""

    __slots__ = ()

    source = Field(Text(16, "ascii"), at=0, id=10476)  # Name of a system that numbers its transfers.
    number = Field(UINT64, at=16, id=10477)  # Position of a transfer in its source, from 1.
    # Name in the venue's user list; empty for the holder of the venue key.
    owner = Field(Text(16, "ascii"), at=24, id=10478)
    asset = Field(Text(16, "ascii"), at=40, id=15)
    account = Field(UINT32, at=56, id=1)  # Chosen by the client and echoed by the engine.
    amount = Field(Nested(Amount), at=60, id=10479)

    def __init__(self, *, source: str, number: int, owner: str, asset: str, account: int, amount: Amount) -> None:
        self._build(source, number, owner, asset, account, amount)


class SettleWithdrawal(Message, schema=SCHEMA, template_id=165, block_length=33):
    """Ends a pending withdrawal."""

    __slots__ = ()

    source = Field(Text(16, "ascii"), at=0, id=10476)  # Name of a system that numbers its transfers.
    number = Field(UINT64, at=16, id=10477)  # Position of a transfer in its source, from 1.
    withdrawal = Field(UINT64, at=24, id=10487)  # of the Withdraw, in the same source
    paid = Field(Enumeration(Boolean, UINT8), at=32, id=10488)  # true debits the wallet; false releases the hold

    def __init__(self, *, source: str, number: int, withdrawal: int, paid: Boolean) -> None:
        self._build(source, number, withdrawal, paid)


class Transfer(Message, schema=SCHEMA, template_id=166, block_length=97):
    """Moves an amount between two wallets."""

    __slots__ = ()

    source = Field(Text(16, "ascii"), at=0, id=10476)  # Name of a system that numbers its transfers.
    number = Field(UINT64, at=16, id=10477)  # Position of a transfer in its source, from 1.
    # Name in the venue's user list; empty for the holder of the venue key.
    owner = Field(Text(16, "ascii"), at=24, id=10478)
    # Name in the venue's user list; empty for the holder of the venue key.
    to_owner = Field(Text(16, "ascii"), at=40, id=10489)
    asset = Field(Text(16, "ascii"), at=56, id=15)
    account = Field(UINT32, at=72, id=1)  # Chosen by the client and echoed by the engine.
    to_account = Field(UINT32, at=76, id=10490)  # Chosen by the client and echoed by the engine.
    amount = Field(Nested(Amount), at=80, id=10479)

    def __init__(
        self,
        *,
        source: str,
        number: int,
        owner: str,
        to_owner: str,
        asset: str,
        account: int,
        to_account: int,
        amount: Amount,
    ) -> None:
        self._build(source, number, owner, to_owner, asset, account, to_account, amount)


class FundsRequest(Message, schema=SCHEMA, template_id=167, block_length=141):
    """Requests assets, fees and balances. Sent in response to the replay service's Challenge."""

    __slots__ = ()

    correlation_id = Field(UINT64, at=0, id=10018)  # Chosen by the client and echoed in the response.
    session = Field(UINT32, at=8, id=10002)  # unless 0, asks for the funds of this session's owner
    proof = Field(Bytes(32), at=12, id=10023)  # as in FollowRequest
    # Name in the venue's user list; empty for the holder of the venue key.
    user = Field(Text(16, "ascii"), at=44, id=553)
    on_behalf_of = Field(Text(16, "ascii"), at=60, id=115)  # with session 0: this user instead of the requester
    tenant = Field(Text(64, "utf-8"), at=76, id=10120)  # with session 0: that user's tenant with this label
    # asks for everyone's funds, if the user's roles allow it
    all_owners = Field(Enumeration(Boolean, UINT8), at=140, id=10495)

    def __init__(
        self,
        *,
        correlation_id: int,
        session: int,
        proof: bytes,
        user: str,
        on_behalf_of: str,
        tenant: str,
        all_owners: Boolean,
    ) -> None:
        self._build(correlation_id, session, proof, user, on_behalf_of, tenant, all_owners)


class FundsChunk(Message, schema=SCHEMA, template_id=168, block_length=12):
    """Header of a chunk of the response to a FundsRequest."""

    __slots__ = ()

    bytes_left = Field(UINT64, at=0, id=10139)  # in later chunks
    crc = Field(UINT32, at=8, id=10004)  # of the payload

    def __init__(self, *, bytes_left: int, crc: int) -> None:
        self._build(bytes_left, crc)


class SetCustomerStatus(Message, schema=SCHEMA, template_id=170, block_length=17):
    """Opens, freezes, unfreezes or closes a customer."""

    __slots__ = ()

    # Name in the venue's user list; empty for the holder of the venue key.
    customer = Field(Text(16, "ascii"), at=0, id=10601)
    action = Field(Enumeration(CustomerAction, UINT8), at=16, id=10602)

    def __init__(self, *, customer: str, action: CustomerAction) -> None:
        self._build(customer, action)


class IssueKey(Message, schema=SCHEMA, template_id=171, block_length=57):
    """Gives a customer an API key."""

    __slots__ = ()

    # Name in the venue's user list; empty for the holder of the venue key.
    customer = Field(Text(16, "ascii"), at=0, id=10601)
    key_hash = Field(Bytes(32), at=16, id=10603)
    requests_per_second = Field(UINT32, at=48, id=10604)  # 0 for no limit
    orders_per_second = Field(UINT32, at=52, id=10605)  # 0 for no limit
    read_only = Field(Enumeration(Boolean, UINT8), at=56, id=10606)

    def __init__(
        self, *, customer: str, key_hash: bytes, requests_per_second: int, orders_per_second: int, read_only: Boolean
    ) -> None:
        self._build(customer, key_hash, requests_per_second, orders_per_second, read_only)


class RevokeKey(Message, schema=SCHEMA, template_id=172, block_length=48):
    """Revokes a customer's API key."""

    __slots__ = ()

    # Name in the venue's user list; empty for the holder of the venue key.
    customer = Field(Text(16, "ascii"), at=0, id=10601)
    key_hash = Field(Bytes(32), at=16, id=10603)  # zeros for all of the customer's keys

    def __init__(self, *, customer: str, key_hash: bytes) -> None:
        self._build(customer, key_hash)


class ListClient(Message, schema=SCHEMA, template_id=173, block_length=57):
    """A gateway lists or removes an API key or a FIX client of its settings."""

    __slots__ = ()

    alias = Field(Text(16, "ascii"), at=0, id=10607)  # the client's name in commands, such as key:bob
    # Name in the venue's user list; empty for the holder of the venue key.
    owner = Field(Text(16, "ascii"), at=16, id=10478)
    # A byte with a name's reuses, plus 128 for a successor; 7 bytes of its holder's id; and 8 of a secret's salted
    # hash; zeros if unknown.
    secret = Field(Bytes(16), at=32, id=10600)
    gateway = Field(UINT64, at=48, id=10608)  # lets a starting gateway recognise the clients that it has listed
    listed = Field(Enumeration(Boolean, UINT8), at=56, id=10122)

    def __init__(self, *, alias: str, owner: str, secret: bytes, gateway: int, listed: Boolean) -> None:
        self._build(alias, owner, secret, gateway, listed)


class OwnersRequest(Message, schema=SCHEMA, template_id=174, block_length=85):
    """Requests customers, credentials or one owner's funds from the replay service, which sends FundsChunks."""

    __slots__ = ()

    correlation_id = Field(UINT64, at=0, id=10018)  # Chosen by the client and echoed in the response.
    proof = Field(Bytes(32), at=8, id=10023)  # as in FollowRequest
    # Name in the venue's user list; empty for the holder of the venue key.
    user = Field(Text(16, "ascii"), at=40, id=553)
    subject = Field(Enumeration(OwnersSubject, UINT8), at=56, id=10609)
    owner = Field(Text(16, "ascii"), at=57, id=10478)  # in any spelling; empty for all customers
    # of an earlier response, to get only the customers that have changed since; otherwise 0
    generation = Field(UINT32, at=73, id=10137)
    revision = Field(UINT64, at=77, id=10610)  # of that response

    def __init__(
        self,
        *,
        correlation_id: int,
        proof: bytes,
        user: str,
        subject: OwnersSubject,
        owner: str,
        generation: int,
        revision: int,
    ) -> None:
        self._build(correlation_id, proof, user, subject, owner, generation, revision)


class SetInstrumentRulesExtended(Message, schema=SCHEMA, template_id=180, block_length=68):
    """SetInstrumentRules with minimums. A venue below logic version 9 rejects it."""

    __slots__ = ()

    instrument = Field(UINT32, at=0, id=48)
    band_low = Field(Optional(INT64, null=-9223372036854775808), at=4, id=1148)  # lowest allowed order price
    band_high = Field(Optional(INT64, null=-9223372036854775808), at=12, id=1149)  # highest allowed order price
    # maximum distance from the last price at which an order may trade
    collar = Field(Optional(INT64, null=-9223372036854775808), at=20, id=10042)
    # used until there is a last price
    reference_price = Field(Optional(INT64, null=-9223372036854775808), at=28, id=1150)
    max_order_qty = Field(Optional(INT64, null=-9223372036854775808), at=36, id=1140)  # Null for none.
    # Ticks times lots; null for none.
    max_order_value = Field(Optional(INT64, null=-9223372036854775808), at=44, id=10043)
    min_order_qty = Field(Optional(INT64, null=-9223372036854775808), at=52, id=562)  # Null for none.
    # Ticks times lots; null for none.
    min_order_value = Field(Optional(INT64, null=-9223372036854775808), at=60, id=10620)

    def __init__(
        self,
        *,
        instrument: int,
        band_low: int | None = None,
        band_high: int | None = None,
        collar: int | None = None,
        reference_price: int | None = None,
        max_order_qty: int | None = None,
        max_order_value: int | None = None,
        min_order_qty: int | None = None,
        min_order_value: int | None = None,
    ) -> None:
        self._build(
            instrument,
            band_low,
            band_high,
            collar,
            reference_price,
            max_order_qty,
            max_order_value,
            min_order_qty,
            min_order_value,
        )


class InstrumentsOptions(Message, schema=SCHEMA, template_id=181, block_length=1):
    """May follow an InstrumentsRequest."""

    __slots__ = ()

    minimums = Field(Enumeration(Boolean, UINT8), at=0, id=10621)  # asks for rows with successors and order minimums

    def __init__(self, *, minimums: Boolean) -> None:
        self._build(minimums)


class AccountName(Message, schema=SCHEMA, template_id=185, block_length=32):
    """Extension of an order command or a transfer: its account is the one with this name."""

    __slots__ = ()

    name_digest = Field(Bytes(32), at=0, id=10640)  # of the name

    def __init__(self, *, name_digest: bytes) -> None:
        self._build(name_digest)


class ToAccountName(Message, schema=SCHEMA, template_id=186, block_length=32):
    """Extension of a Transfer: its toAccount is the one with this name."""

    __slots__ = ()

    name_digest = Field(Bytes(32), at=0, id=10640)  # of the name

    def __init__(self, *, name_digest: bytes) -> None:
        self._build(name_digest)


class KnownBusts(Message, schema=SCHEMA, template_id=187, block_length=8):
    """Extension of an extended replace: the venue adds to its quantity the busts that the sender did not know of."""

    __slots__ = ()

    busted_qty = Field(INT64, at=0, id=10641)  # the order's busted lots that orderQty includes

    def __init__(self, *, busted_qty: int) -> None:
        self._build(busted_qty)


class NameAccount(Message, schema=SCHEMA, template_id=188, block_length=48):
    """Gives an owner's account name its permanent number, unless it has one. The response has the number."""

    __slots__ = ()

    # Name in the venue's user list; empty for the holder of the venue key.
    owner = Field(Text(16, "ascii"), at=0, id=10478)
    name_digest = Field(Bytes(32), at=16, id=10640)  # of the name

    def __init__(self, *, owner: str, name_digest: bytes) -> None:
        self._build(owner, name_digest)


class StatementRequest(Message, schema=SCHEMA, template_id=190, block_length=152):
    """Requests an owner's postings, newest first. The response comes in FundsChunk messages."""

    __slots__ = ()

    correlation_id = Field(UINT64, at=0, id=10018)  # Chosen by the client and echoed in the response.
    from_seq = Field(UINT64, at=8, id=10076)  # of the newest event to include; 0 for no limit
    from_index = Field(UINT32, at=16, id=10077)  # index among the events of that seq
    entries_max = Field(UINT32, at=20, id=10660)  # a page may be shorter without being the last
    proof = Field(Bytes(32), at=24, id=10023)  # as in FollowRequest
    # Name in the venue's user list; empty for the holder of the venue key.
    user = Field(Text(16, "ascii"), at=56, id=553)
    on_behalf_of = Field(Text(16, "ascii"), at=72, id=115)  # this user instead of the requester
    tenant = Field(Text(64, "utf-8"), at=88, id=10120)  # that user's tenant with this label

    def __init__(
        self,
        *,
        correlation_id: int,
        from_seq: int,
        from_index: int,
        entries_max: int,
        proof: bytes,
        user: str,
        on_behalf_of: str,
        tenant: str,
    ) -> None:
        self._build(correlation_id, from_seq, from_index, entries_max, proof, user, on_behalf_of, tenant)


class GatewaySessionsRequest(Message, schema=SCHEMA, template_id=195, block_length=61):
    """Requests some of the FIX and HTTP sessions that the user may log on to."""

    __slots__ = ()

    correlation_id = Field(UINT64, at=0, id=10018)  # Chosen by the client and echoed in the response.
    proof = Field(Bytes(32), at=8, id=10023)  # as in FollowRequest
    # Name in the venue's user list; empty for the holder of the venue key.
    user = Field(Text(16, "ascii"), at=40, id=553)
    crc = Field(UINT32, at=56, id=10004)  # of the rows that the client has
    # hold the response briefly if its rows have that checksum
    awaits_change = Field(Enumeration(Boolean, UINT8), at=60, id=10680)
    # of the sessions' keys, separated by line feeds; a key is name, NUL, owner, NUL
    prefixes = VarBytes(UINT16, id=10681)

    def __init__(
        self, *, correlation_id: int, proof: bytes, user: str, crc: int, awaits_change: Boolean, prefixes: bytes
    ) -> None:
        self._build(correlation_id, proof, user, crc, awaits_change, prefixes)


class ServiceStarted(Message, schema=SCHEMA, template_id=200, block_length=92):
    """A copy becomes its service's holder. The topics whose replies it reserves follow, each ended by a zero byte."""

    __slots__ = ()

    logic_version = Field(UINT32, at=0, id=10800)  # of the service's code, from 1
    seq = Field(UINT64, at=4, id=10005)  # a new version handles the inputs after it
    outputs = Field(UINT64, at=12, id=10801)  # the number of outputs in the log
    from_seq = Field(UINT64, at=20, id=10802)  # the first seq that the service reads
    holder = Field(Text(64, "utf-8"), at=28, id=10803)  # the copy's host and process

    def __init__(self, *, logic_version: int, seq: int, outputs: int, from_seq: int, holder: str) -> None:
        self._build(logic_version, seq, outputs, from_seq, holder)


class ServiceSettled(Message, schema=SCHEMA, template_id=201, block_length=43):
    """The log has all outputs for the inputs up to a seq."""

    __slots__ = ()

    seq = Field(UINT64, at=0, id=10005)  # Position of a frame in the log, from 1.
    time = Field(INT64, at=8, id=60)  # of that seq
    outputs = Field(UINT64, at=16, id=10801)  # the number of those outputs
    last_input = Field(UINT64, at=24, id=10804)  # the state has not changed after this seq
    next_timer = Field(INT64, at=32, id=10805)  # the earliest deadline, or else the highest value
    hands_over = Field(Enumeration(Boolean, UINT8), at=40, id=10806)  # the holder executes no later input
    has_snapshots = Field(Enumeration(Boolean, UINT8), at=41, id=10813)  # a new version needs a snapshot of this one
    # it has rebuilt a set, so a copy of an earlier release would differ
    has_sets = Field(Enumeration(Boolean, UINT8), at=42, id=10814)

    def __init__(
        self,
        *,
        seq: int,
        time: int,
        outputs: int,
        last_input: int,
        next_timer: int,
        hands_over: Boolean,
        has_snapshots: Boolean,
        has_sets: Boolean,
    ) -> None:
        self._build(seq, time, outputs, last_input, next_timer, hands_over, has_snapshots, has_sets)


class ServiceMark(Message, schema=SCHEMA, template_id=202, block_length=0):
    """Every copy of the service takes a snapshot after this command."""

    __slots__ = ()

    def __init__(self) -> None:
        self._build()


class ServiceState(Message, schema=SCHEMA, template_id=203, block_length=24):
    """Header of a part of a service's snapshot."""

    __slots__ = ()

    seq = Field(UINT64, at=0, id=10005)  # of the snapshot
    bytes_before = Field(UINT64, at=8, id=10807)  # bytes in earlier parts
    bytes_left = Field(UINT64, at=16, id=10139)  # in later parts

    def __init__(self, *, seq: int, bytes_before: int, bytes_left: int) -> None:
        self._build(seq, bytes_before, bytes_left)


class ServiceFailure(Message, schema=SCHEMA, template_id=204, block_length=16):
    """The holder stops before an input that raises. The error's text follows."""

    __slots__ = ()

    seq = Field(UINT64, at=0, id=10005)  # of the input, or of the one that set the timer
    callback = Field(UINT64, at=8, id=10808)  # tells the callbacks for that seq apart

    def __init__(self, *, seq: int, callback: int) -> None:
        self._build(seq, callback)


class ManageService(Message, schema=SCHEMA, template_id=205, block_length=165):
    """A request about a service, from any session."""

    __slots__ = ()

    action = Field(Enumeration(ServiceAction, UINT8), at=0, id=10809)
    user = Field(Text(16, "ascii"), at=1, id=553)  # that the service runs as
    name = Field(Text(64, "utf-8"), at=17, id=10108)  # of the service's session, without the prefix
    new_name = Field(Text(64, "utf-8"), at=81, id=10810)  # for Rename
    logic_version = Field(UINT32, at=145, id=10800)  # for HandOver: the version that waits
    seq = Field(UINT64, at=149, id=10005)  # for Skip: as in ServiceFailure
    callback = Field(UINT64, at=157, id=10808)  # for Skip: as in ServiceFailure

    def __init__(
        self, *, action: ServiceAction, user: str, name: str, new_name: str, logic_version: int, seq: int, callback: int
    ) -> None:
        self._build(action, user, name, new_name, logic_version, seq, callback)


class GrantTopic(Message, schema=SCHEMA, template_id=206, block_length=81):
    """Gives a user a right on a topic until the epoch ends. A grant to the operator withdraws all."""

    __slots__ = ()

    # Name in the venue's user list; empty for the holder of the venue key.
    user = Field(Text(16, "ascii"), at=0, id=553)
    topic = Field(Text(64, "utf-8"), at=16, id=10811)  # a final asterisk stands for any text
    right = Field(Enumeration(TopicRight, UINT8), at=80, id=10812)

    def __init__(self, *, user: str, topic: str, right: TopicRight) -> None:
        self._build(user, topic, right)


class ServicesRequest(Message, schema=SCHEMA, template_id=207, block_length=56):
    """Requests the services that the user may see from the replay service, which sends FundsChunks."""

    __slots__ = ()

    correlation_id = Field(UINT64, at=0, id=10018)  # Chosen by the client and echoed in the response.
    proof = Field(Bytes(32), at=8, id=10023)  # as in FollowRequest
    # Name in the venue's user list; empty for the holder of the venue key.
    user = Field(Text(16, "ascii"), at=40, id=553)

    def __init__(self, *, correlation_id: int, proof: bytes, user: str) -> None:
        self._build(correlation_id, proof, user)


TEMPLATES: Mapping[int, type[Message]] = {
    Command.TEMPLATE_ID: Command,
    Sequenced.TEMPLATE_ID: Sequenced,
    Event.TEMPLATE_ID: Event,
    BlockHeader.TEMPLATE_ID: BlockHeader,
    CopyTo.TEMPLATE_ID: CopyTo,
    NewOrder.TEMPLATE_ID: NewOrder,
    CancelOrder.TEMPLATE_ID: CancelOrder,
    ReduceOrder.TEMPLATE_ID: ReduceOrder,
    ReplaceOrder.TEMPLATE_ID: ReplaceOrder,
    MassCancel.TEMPLATE_ID: MassCancel,
    NewOrderExtended.TEMPLATE_ID: NewOrderExtended,
    ConfigureSession.TEMPLATE_ID: ConfigureSession,
    DropCopy.TEMPLATE_ID: DropCopy,
    Origin.TEMPLATE_ID: Origin,
    SetNumbers.TEMPLATE_ID: SetNumbers,
    Connect.TEMPLATE_ID: Connect,
    Challenge.TEMPLATE_ID: Challenge,
    Logon.TEMPLATE_ID: Logon,
    Heartbeat.TEMPLATE_ID: Heartbeat,
    Refused.TEMPLATE_ID: Refused,
    Outcome.TEMPLATE_ID: Outcome,
    Disconnect.TEMPLATE_ID: Disconnect,
    Claim.TEMPLATE_ID: Claim,
    Leadership.TEMPLATE_ID: Leadership,
    Resend.TEMPLATE_ID: Resend,
    OpenSession.TEMPLATE_ID: OpenSession,
    CloseSession.TEMPLATE_ID: CloseSession,
    OpenEpoch.TEMPLATE_ID: OpenEpoch,
    Tick.TEMPLATE_ID: Tick,
    Logoff.TEMPLATE_ID: Logoff,
    QueryOutcome.TEMPLATE_ID: QueryOutcome,
    AssignToUser.TEMPLATE_ID: AssignToUser,
    GrantSessions.TEMPLATE_ID: GrantSessions,
    ListUser.TEMPLATE_ID: ListUser,
    ChangeSetting.TEMPLATE_ID: ChangeSetting,
    Accepted.TEMPLATE_ID: Accepted,
    Rejected.TEMPLATE_ID: Rejected,
    Filled.TEMPLATE_ID: Filled,
    Reduced.TEMPLATE_ID: Reduced,
    Cancelled.TEMPLATE_ID: Cancelled,
    Replaced.TEMPLATE_ID: Replaced,
    MassCancelled.TEMPLATE_ID: MassCancelled,
    SessionOpened.TEMPLATE_ID: SessionOpened,
    SessionClosed.TEMPLATE_ID: SessionClosed,
    InstrumentDefined.TEMPLATE_ID: InstrumentDefined,
    AcceptedExtended.TEMPLATE_ID: AcceptedExtended,
    Triggered.TEMPLATE_ID: Triggered,
    Refreshed.TEMPLATE_ID: Refreshed,
    PhaseChanged.TEMPLATE_ID: PhaseChanged,
    Uncrossed.TEMPLATE_ID: Uncrossed,
    Administered.TEMPLATE_ID: Administered,
    TradeBusted.TEMPLATE_ID: TradeBusted,
    EventsMissed.TEMPLATE_ID: EventsMissed,
    DefineInstrument.TEMPLATE_ID: DefineInstrument,
    SetInstrumentRules.TEMPLATE_ID: SetInstrumentRules,
    SetPhase.TEMPLATE_ID: SetPhase,
    SchedulePhase.TEMPLATE_ID: SchedulePhase,
    ClearSchedule.TEMPLATE_ID: ClearSchedule,
    BustTrade.TEMPLATE_ID: BustTrade,
    SetLimits.TEMPLATE_ID: SetLimits,
    SetPosition.TEMPLATE_ID: SetPosition,
    SetKillSwitch.TEMPLATE_ID: SetKillSwitch,
    SetHalt.TEMPLATE_ID: SetHalt,
    EventRecord.TEMPLATE_ID: EventRecord,
    FollowRequest.TEMPLATE_ID: FollowRequest,
    FollowPosition.TEMPLATE_ID: FollowPosition,
    FollowEnded.TEMPLATE_ID: FollowEnded,
    EventsRequest.TEMPLATE_ID: EventsRequest,
    SessionEvents.TEMPLATE_ID: SessionEvents,
    OrdersRequest.TEMPLATE_ID: OrdersRequest,
    SessionOrders.TEMPLATE_ID: SessionOrders,
    InstrumentsRequest.TEMPLATE_ID: InstrumentsRequest,
    Instruments.TEMPLATE_ID: Instruments,
    MarketPacket.TEMPLATE_ID: MarketPacket,
    SnapshotPacket.TEMPLATE_ID: SnapshotPacket,
    MarketRequest.TEMPLATE_ID: MarketRequest,
    MarketRequestEnded.TEMPLATE_ID: MarketRequestEnded,
    FeedLag.TEMPLATE_ID: FeedLag,
    InstrumentListed.TEMPLATE_ID: InstrumentListed,
    OrderAdded.TEMPLATE_ID: OrderAdded,
    OrderExecuted.TEMPLATE_ID: OrderExecuted,
    OrderReduced.TEMPLATE_ID: OrderReduced,
    OrderReplaced.TEMPLATE_ID: OrderReplaced,
    OrderRefreshed.TEMPLATE_ID: OrderRefreshed,
    OrderDeleted.TEMPLATE_ID: OrderDeleted,
    LevelChanged.TEMPLATE_ID: LevelChanged,
    Traded.TEMPLATE_ID: Traded,
    TradeBroken.TEMPLATE_ID: TradeBroken,
    MarketPhase.TEMPLATE_ID: MarketPhase,
    AuctionResult.TEMPLATE_ID: AuctionResult,
    Indicative.TEMPLATE_ID: Indicative,
    Statistics.TEMPLATE_ID: Statistics,
    CancelOrderExtended.TEMPLATE_ID: CancelOrderExtended,
    ReplaceOrderExtended.TEMPLATE_ID: ReplaceOrderExtended,
    SetUserStatus.TEMPLATE_ID: SetUserStatus,
    NamedSessionsRequest.TEMPLATE_ID: NamedSessionsRequest,
    NamedSessions.TEMPLATE_ID: NamedSessions,
    CheckpointRequest.TEMPLATE_ID: CheckpointRequest,
    SessionCheckpoint.TEMPLATE_ID: SessionCheckpoint,
    AmendInstrument.TEMPLATE_ID: AmendInstrument,
    DelistInstrument.TEMPLATE_ID: DelistInstrument,
    RaftMessage.TEMPLATE_ID: RaftMessage,
    MemberStatus.TEMPLATE_ID: MemberStatus,
    DraftCalendarOffset.TEMPLATE_ID: DraftCalendarOffset,
    DraftCalendarPhase.TEMPLATE_ID: DraftCalendarPhase,
    SetCalendar.TEMPLATE_ID: SetCalendar,
    AssignCalendar.TEMPLATE_ID: AssignCalendar,
    Publish.TEMPLATE_ID: Publish,
    ReportTrade.TEMPLATE_ID: ReportTrade,
    ReportExecution.TEMPLATE_ID: ReportExecution,
    SetLastPrice.TEMPLATE_ID: SetLastPrice,
    ReportAggressor.TEMPLATE_ID: ReportAggressor,
    FixSessionsRequest.TEMPLATE_ID: FixSessionsRequest,
    StateQuery.TEMPLATE_ID: StateQuery,
    StateReport.TEMPLATE_ID: StateReport,
    MemberAddresses.TEMPLATE_ID: MemberAddresses,
    Throttle.TEMPLATE_ID: Throttle,
    AwaitReplies.TEMPLATE_ID: AwaitReplies,
    Reply.TEMPLATE_ID: Reply,
    RepliesRequest.TEMPLATE_ID: RepliesRequest,
    DefineAsset.TEMPLATE_ID: DefineAsset,
    DefineFundedInstrument.TEMPLATE_ID: DefineFundedInstrument,
    SetFees.TEMPLATE_ID: SetFees,
    Deposit.TEMPLATE_ID: Deposit,
    Withdraw.TEMPLATE_ID: Withdraw,
    SettleWithdrawal.TEMPLATE_ID: SettleWithdrawal,
    Transfer.TEMPLATE_ID: Transfer,
    FundsRequest.TEMPLATE_ID: FundsRequest,
    FundsChunk.TEMPLATE_ID: FundsChunk,
    SetCustomerStatus.TEMPLATE_ID: SetCustomerStatus,
    IssueKey.TEMPLATE_ID: IssueKey,
    RevokeKey.TEMPLATE_ID: RevokeKey,
    ListClient.TEMPLATE_ID: ListClient,
    OwnersRequest.TEMPLATE_ID: OwnersRequest,
    SetInstrumentRulesExtended.TEMPLATE_ID: SetInstrumentRulesExtended,
    InstrumentsOptions.TEMPLATE_ID: InstrumentsOptions,
    AccountName.TEMPLATE_ID: AccountName,
    ToAccountName.TEMPLATE_ID: ToAccountName,
    KnownBusts.TEMPLATE_ID: KnownBusts,
    NameAccount.TEMPLATE_ID: NameAccount,
    StatementRequest.TEMPLATE_ID: StatementRequest,
    GatewaySessionsRequest.TEMPLATE_ID: GatewaySessionsRequest,
    ServiceStarted.TEMPLATE_ID: ServiceStarted,
    ServiceSettled.TEMPLATE_ID: ServiceSettled,
    ServiceMark.TEMPLATE_ID: ServiceMark,
    ServiceState.TEMPLATE_ID: ServiceState,
    ServiceFailure.TEMPLATE_ID: ServiceFailure,
    ManageService.TEMPLATE_ID: ManageService,
    GrantTopic.TEMPLATE_ID: GrantTopic,
    ServicesRequest.TEMPLATE_ID: ServicesRequest,
}


def decode(buffer: Buffer, offset: int = 0) -> Message:
    """The message whose header is at `offset`, read in place. Raises `CodecError`."""
    return SCHEMA.decode(buffer, offset)
