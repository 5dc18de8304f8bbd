<?xml version="1.0" encoding="UTF-8" standalone="yes"?>
<types>
    <composite name="messageHeader" description="SBE header of every message: its template and the length of its root block.">
        <type name="blockLength" primitiveType="uint16"/>
        <type name="templateId" primitiveType="uint16"/>
        <type name="schemaId" primitiveType="uint16"/>
        <type name="version" primitiveType="uint16"/>
    </composite>
    <composite name="groupSizeEncoding" description="Header of every repeating group.">
        <type name="blockLength" primitiveType="uint16"/>
        <type name="numInGroup" primitiveType="uint16"/>
    </composite>
    <composite name="varStringEncoding" description="Variable-length UTF-8 text.">
        <type name="length" primitiveType="uint16"/>
        <type name="varData" primitiveType="uint8" length="0" characterEncoding="UTF-8"/>
    </composite>
    <composite name="varDataEncoding" description="Variable-length bytes.">
        <type name="length" primitiveType="uint16"/>
        <type name="varData" primitiveType="uint8" length="0"/>
    </composite>
    <composite name="Decimal" description="mantissa × 10^exponent">
        <type name="mantissa" primitiveType="int64"/>
        <type name="exponent" primitiveType="int8"/>
    </composite>
    <composite name="Amount" description="(high × 2^64 + low) × 10^exponent, in whole assets">
        <type name="low" primitiveType="uint64"/>
        <type name="high" primitiveType="int64"/>
        <type name="exponent" primitiveType="int8"/>
    </composite>

    <type name="SequenceNumber" primitiveType="uint64" description="Position of a frame in the log, from 1."/>
    <type name="CommandNumber" primitiveType="uint64" description="Position of a command in its session, from 1."/>
    <type name="EventNumber" primitiveType="uint64" description="Position of an event among its session's events, from 1."/>
    <type name="LogIndex" primitiveType="uint64" description="Position of a block in the log, from 1."/>
    <type name="MemberId" primitiveType="uint64" description="Id of a member of a cluster; 0 for none."/>
    <type name="MemberSet" primitiveType="uint8" length="16" description="Member ids as uint16, ascending and padded with zeros."/>
    <type name="SessionId" primitiveType="uint32" description="Never reused; 0 is the sequencer itself."/>
    <type name="Epoch" primitiveType="uint32" description="Incremented at each restart (log epoch) or logon (session epoch)."/>
    <type name="TimeNs" primitiveType="int64" description="Nanoseconds since 1970-01-01T00:00:00Z."/>
    <type name="DurationNs" primitiveType="int64" description="Nanoseconds."/>
    <type name="LengthBytes" primitiveType="uint32"/>
    <type name="Crc32c" primitiveType="uint32"/>
    <type name="Sha256" primitiveType="uint8" length="32"/>
    <type name="Nonce" primitiveType="uint8" length="32"/>
    <type name="ClusterId" primitiveType="uint8" length="16" description="Random id of a journal, chosen at creation and shared by all nodes of a cluster."/>
    <type name="Reserved3" primitiveType="uint8" length="3" description="zero"/>
    <type name="CorrelationId" primitiveType="uint64" description="Chosen by the client and echoed in the response."/>

    <type name="Instance" primitiveType="uint64" description="Random id that distinguishes a running client from others using the same session."/>
    <type name="OrderId" primitiveType="uint64" description="Assigned by the engine: the n-th accepted order has id n."/>
    <type name="ClOrdId" primitiveType="uint64" description="Assigned by the client; unique among the session's live orders."/>
    <type name="InstrumentId" primitiveType="uint32"/>
    <type name="Account" primitiveType="uint32" description="Chosen by the client and echoed by the engine."/>
    <type name="OptionalAccount" primitiveType="uint32" presence="optional" description="Null for all."/>
    <type name="PriceTicks" primitiveType="int64" description="In ticks of the instrument."/>
    <type name="OptionalPriceTicks" primitiveType="int64" presence="optional" description="Null for none, as in a market order."/>
    <type name="QuantityLots" primitiveType="int64" description="In lots of the instrument."/>
    <type name="OptionalQuantityLots" primitiveType="int64" presence="optional" description="Null for none."/>
    <type name="SignedLots" primitiveType="int64" description="Bought minus sold, in lots of the instrument."/>
    <type name="OptionalValue" primitiveType="int64" presence="optional" description="Ticks times lots; null for none."/>
    <type name="OptionalCount" primitiveType="uint32" presence="optional" description="Null for none."/>
    <type name="OptionalTimeNs" primitiveType="int64" presence="optional" description="A TimeNs; null for none."/>
    <type name="OptionalDurationNs" primitiveType="int64" presence="optional" description="A DurationNs; null for none."/>
    <type name="SelfTradeGroup" primitiveType="uint32" description="Orders in the same group do not trade with each other; 0 for none."/>
    <type name="TradeId" primitiveType="uint64" description="Assigned by the engine: the n-th trade has id n."/>
    <type name="OptionalInstrumentId" primitiveType="uint32" presence="optional"/>
    <type name="OptionalNumber" primitiveType="uint64" presence="optional"/>
    <type name="ExpectedValue" primitiveType="int64" presence="optional" description="Value that the order must have; 0 if it must have none, null for any."/>
    <type name="ExpectedCode" primitiveType="uint8" presence="optional" description="Enum or set value that the order must have; null for any."/>
    <type name="CommandKey" primitiveType="uint8" length="16" description="Idempotency key: random, or a hash of a key supplied to the client."/>
    <type name="SessionName" primitiveType="char" length="64" characterEncoding="UTF-8" description="Text of at most 64 bytes; empty for none."/>
    <type name="ClientTag" primitiveType="uint8" length="16" description="Opaque value stored with a session, by which a gateway recognises its client; zeros for none."/>
    <type name="SecretDigest" primitiveType="uint8" length="16" description="A byte with a name's reuses, plus 128 for a successor; 7 bytes of its holder's id; and 8 of a secret's salted hash; zeros if unknown."/>
    <type name="SettingName" primitiveType="char" length="64" characterEncoding="ASCII" description="Name of an entry of a cluster's settings."/>
    <type name="SettingPart" primitiveType="uint8" length="112" description="Part of an entry's encrypted value."/>
    <type name="Symbol" primitiveType="char" length="16" characterEncoding="ASCII"/>
    <type name="SourceName" primitiveType="char" length="16" characterEncoding="ASCII" description="Name of a system that numbers its transfers."/>
    <type name="TransferNumber" primitiveType="uint64" description="Position of a transfer in its source, from 1."/>
    <type name="FeeRate" primitiveType="int32" description="Millionths of a trade's value; negative for a rebate."/>
    <type name="OptionalFeeRate" primitiveType="int32" presence="optional" description="A FeeRate; null for none."/>
    <type name="CalendarName" primitiveType="char" length="16" characterEncoding="ASCII"/>
    <type name="ZoneName" primitiveType="char" length="48" characterEncoding="ASCII" description="IANA name of a time zone."/>
    <type name="UserName" primitiveType="char" length="16" characterEncoding="ASCII" description="Name in the venue's user list; empty for the holder of the venue key."/>

    <enum name="Boolean" encodingType="uint8">
        <validValue name="False">0</validValue>
        <validValue name="True">1</validValue>
    </enum>
    <enum name="Side" encodingType="uint8" description="FIX Side (54)">
        <validValue name="Buy">1</validValue>
        <validValue name="Sell">2</validValue>
    </enum>
    <enum name="OptionalSide" encodingType="uint8" description="FIX Side (54), or both sides">
        <validValue name="Both">0</validValue>
        <validValue name="Buy">1</validValue>
        <validValue name="Sell">2</validValue>
    </enum>
    <enum name="OrdType" encodingType="uint8" description="FIX OrdType (40)">
        <validValue name="Market">1</validValue>
        <validValue name="Limit">2</validValue>
        <validValue name="Stop" description="becomes a market order once its stop price has traded">3</validValue>
        <validValue name="StopLimit" description="becomes a limit order once its stop price has traded">4</validValue>
    </enum>
    <enum name="TimeInForce" encodingType="uint8" description="FIX TimeInForce (59)">
        <validValue name="Day" description="until its instrument closes">0</validValue>
        <validValue name="GoodTillCancel">1</validValue>
        <validValue name="AtTheOpening" description="only in the opening auction">2</validValue>
        <validValue name="ImmediateOrCancel">3</validValue>
        <validValue name="FillOrKill">4</validValue>
        <validValue name="GoodTillDate" description="until its expireTime">6</validValue>
        <validValue name="AtTheClose" description="only in the closing auction">7</validValue>
    </enum>
    <enum name="Liquidity" encodingType="uint8" description="FIX LastLiquidityInd (851)">
        <validValue name="Added">1</validValue>
        <validValue name="Removed">2</validValue>
        <validValue name="Auction" description="traded in an uncross">4</validValue>
    </enum>
    <enum name="TradeKind" encodingType="uint8" description="Origin of a trade. All kinds but Matched are reported trades.">
        <validValue name="Matched" description="matched by this engine">0</validValue>
        <validValue name="Hidden" description="against an order that was not displayed">1</validValue>
        <validValue name="Iceberg" description="against an iceberg, beyond its displayed quantity">2</validValue>
        <validValue name="Auction" description="in an auction or a cross">3</validValue>
        <validValue name="Other">4</validValue>
    </enum>
    <enum name="SelfTradePrevention" encodingType="uint8" description="FIX SelfMatchPreventionInstruction (2964): the action on a self-trade. The taker's value applies.">
        <validValue name="None" description="the orders trade">0</validValue>
        <validValue name="CancelNewest" description="the taker's remainder is cancelled">1</validValue>
        <validValue name="CancelOldest" description="the maker is cancelled">2</validValue>
        <validValue name="CancelBoth">3</validValue>
        <validValue name="Decrement" description="both are reduced by the quantity that would have traded">4</validValue>
    </enum>
    <set name="ExecInst" encodingType="uint8" description="FIX ExecInst (18)">
        <choice name="PostOnly" description="rejected if it would trade on entry">0</choice>
    </set>
    <enum name="TradingPhase" encodingType="uint8" description="Trading phase of an instrument; FIX TradingSessionSubID (625).">
        <validValue name="Closed" description="cancels only; Day orders have been cancelled">1</validValue>
        <validValue name="PreOpen" description="orders are accepted but do not match">2</validValue>
        <validValue name="OpeningAuction" description="like PreOpen; ends with an uncross">3</validValue>
        <validValue name="Continuous" description="orders match on arrival">4</validValue>
        <validValue name="Halt" description="cancels only">5</validValue>
        <validValue name="ClosingAuction" description="like OpeningAuction">6</validValue>
    </enum>
    <enum name="RiskScope" encodingType="uint8" description="Subject of risk limits.">
        <validValue name="Session">1</validValue>
        <validValue name="Account" description="across all sessions">2</validValue>
    </enum>
    <enum name="AssignedKind" encodingType="uint8" description="Kind of id that can be assigned to a user.">
        <validValue name="Account">1</validValue>
        <validValue name="SelfTradeGroup">2</validValue>
    </enum>
    <enum name="UserAction" encodingType="uint8" description="A change of a user's status.">
        <validValue name="Disable" description="ends the user's logons and refuses new ones; live orders remain">1</validValue>
        <validValue name="Enable" description="lifts Disable, Kill and removal from the user list">2</validValue>
        <validValue name="Kill" description="cancels live orders and rejects new ones; logons remain">3</validValue>
        <validValue name="Release" description="lifts Kill only">4</validValue>
    </enum>
    <enum name="CustomerAction" encodingType="uint8" description="A change of a customer's status.">
        <validValue name="Open" description="creates the customer; a frozen one stays frozen">1</validValue>
        <validValue name="Freeze" description="cancels live orders, and rejects new orders and withdrawals">2</validValue>
        <validValue name="Unfreeze" description="lifts Freeze">3</validValue>
        <validValue name="Close" description="ends the customer and its keys for good; needs empty wallets and no live order">4</validValue>
    </enum>
    <enum name="OwnersSubject" encodingType="uint8" description="The subject of an OwnersRequest.">
        <validValue name="Customers" description="customers and their keys">1</validValue>
        <validValue name="Credentials" description="aliases and bindings">2</validValue>
        <validValue name="Funds" description="one owner's status and funds, and the sources of transfers">3</validValue>
    </enum>
    <enum name="ServiceAction" encodingType="uint8" description="The action of a ManageService.">
        <validValue name="HandOver" description="a new version asks the holder for its state">1</validValue>
        <validValue name="Skip" description="no copy executes the input at which the service has failed">2</validValue>
        <validValue name="Retire" description="no copy may run, and the service holds neither history nor topics">3</validValue>
        <validValue name="Admit" description="a retired service may run, or one that seems to be another one renamed">4</validValue>
        <validValue name="Rename" description="copies with the new name continue the service">5</validValue>
    </enum>
    <enum name="TopicRight" encodingType="uint8" description="A right that the log records for a topic.">
        <validValue name="Publish" description="send messages and requests">1</validValue>
        <validValue name="Reply" description="send and reserve replies">2</validValue>
    </enum>
    <set name="CancelOn" encodingType="uint8" description="Conditions on which all orders of a session are cancelled.">
        <choice name="Disconnect" description="the client disconnects, or is replaced by a new logon">0</choice>
        <choice name="Logoff">1</choice>
        <choice name="UnconfirmedLogon" description="the grace period ends at the next ConfigureSession, not at a logon">2</choice>
        <choice name="KeepGoodTill" description="GoodTillCancel and GoodTillDate orders are exempt">3</choice>
    </set>
    <enum name="MassCancelResponse" encodingType="uint8" description="FIX MassActionResponse (1375)">
        <validValue name="Accepted" description="more cancels follow">1</validValue>
        <validValue name="Completed">2</validValue>
    </enum>
    <!-- The descriptions of RejectReason and CancelReason values are the texts that clients, gateways and tools show.
         Each is a lower-case clause without a full stop. -->
    <enum name="RejectReason" encodingType="uint8" description="Reason for which the engine rejected a sequenced command.">
        <validValue name="None" description="the command was not rejected">0</validValue>
        <validValue name="Malformed" description="the message is malformed; check the sender's encoder">1</validValue>
        <validValue name="UnknownCommand" description="the command is not supported; the venue runs an older release or logic version">2</validValue>
        <validValue name="UnknownInstrument" description="the instrument is not defined">3</validValue>
        <validValue name="InvalidSide" description="the side must be buy or sell">4</validValue>
        <validValue name="InvalidOrdType" description="the order type is not supported">5</validValue>
        <validValue name="InvalidTimeInForce" description="the time in force is not supported">6</validValue>
        <validValue name="InvalidPrice" description="the price is missing, zero, negative or too large, or is not allowed for this order type">7</validValue>
        <validValue name="InvalidQuantity" description="the quantity is zero, negative or too large">8</validValue>
        <validValue name="DuplicateClOrdId" description="the client order id is in use by a live order of this session; choose another">9</validValue>
        <validValue name="UnknownOrder" description="the session has no live order with this id; it was filled, cancelled or never accepted">10</validValue>
        <validValue name="QuantityNotAboveFilled" description="the new quantity must be greater than the filled quantity">11</validValue>
        <validValue name="InstrumentExists" description="an instrument with this id is already defined with a different symbol, tick size, lot size or assets">12</validValue>
        <validValue name="InvalidInstrument" description="the instrument id, symbol, tick size or lot size is out of range">13</validValue>
        <validValue name="BookFull" description="the venue has reached its limit of live orders">14</validValue>
        <validValue name="Skipped" description="an operator skipped the command because its execution failed">15</validValue>
        <validValue name="InvalidClOrdId" description="the client order id must be at least 1">16</validValue>
        <validValue name="NotAllowed" description="the user lacks the required role: trade for orders, administer for operator commands, publish for messages, treasury for transfers">17</validValue>
        <validValue name="InvalidStopPrice" description="the stop price is missing or out of range, or the order is not a stop order">18</validValue>
        <validValue name="InvalidDisplayQuantity" description="the display quantity is out of range or below 1/1000 of the order quantity, or the order cannot rest">19</validValue>
        <validValue name="InvalidMinimumQuantity" description="the minimum quantity is out of range, or is not allowed, as on stop and fill-or-kill orders">20</validValue>
        <validValue name="InvalidExpireTime" description="the expire time is missing or in the past, or the order is not good-till-date">21</validValue>
        <validValue name="InvalidInstructions" description="an execution instruction or the self-trade prevention mode is unknown or not valid for this order">22</validValue>
        <validValue name="WouldTrade" description="the post-only order would have traded on entry">23</validValue>
        <validValue name="WrongPhase" description="the request is not allowed in the instrument's current trading phase">24</validValue>
        <validValue name="OutsidePriceBand" description="a price is outside the instrument's price band">25</validValue>
        <validValue name="OutsideCollar" description="the price is outside the instrument's collar around the last or reference price">26</validValue>
        <validValue name="QuantityAboveMaximum" description="the quantity exceeds the maximum order quantity">27</validValue>
        <validValue name="ValueAboveMaximum" description="price times quantity exceeds the maximum order value">28</validValue>
        <validValue name="TooManyOpenOrders" description="the session or account has reached its limit of open orders">29</validValue>
        <validValue name="PositionAboveMaximum" description="the session or account could exceed its position limit if its open orders were filled">30</validValue>
        <validValue name="RateExceeded" description="the session or account has exceeded its order rate limit; wait and retry">31</validValue>
        <validValue name="Killed" description="the kill switch of the session or account is engaged; an operator can release it">32</validValue>
        <validValue name="UnknownTrade" description="the trade is unknown, too old or already busted">33</validValue>
        <validValue name="InvalidPhase" description="the trading phase is unknown, its time is in the past, or its interval is shorter than one second">34</validValue>
        <validValue name="InvalidRules" description="a rule is out of range, a minimum is above its maximum, or the price band's lower limit is above its upper limit">35</validValue>
        <validValue name="InvalidLimits" description="a value or id is out of range, cancel-on-disconnect is set for an account, or a grace period is set without cancel-on-disconnect">36</validValue>
        <validValue name="ScheduleFull" description="the instrument has reached its limit of scheduled phases; clear its schedule first">37</validValue>
        <validValue name="UnknownSession" description="no session with this id was ever opened">38</validValue>
        <validValue name="TooManyLimits" description="the maximum number of sessions and accounts with risk limits has been reached">39</validValue>
        <validValue name="AnotherUsers" description="the account or self-trade group belongs to another user">40</validValue>
        <validValue name="ShareUsed" description="the user has used up its quota of live orders, or of drop copies of the session">41</validValue>
        <validValue name="Halted" description="the instrument is halted until an operator or its schedule lifts the halt">42</validValue>
        <validValue name="KeyReused" description="the session has already used this idempotency key for a different command">43</validValue>
        <validValue name="TooManyKeys" description="the venue's limit or the user's quota of idempotency keys has been reached">44</validValue>
        <validValue name="ClOrdIdMismatch" description="the order with this order id has a different client order id">45</validValue>
        <validValue name="InstrumentMismatch" description="the instrument does not match the order's">46</validValue>
        <validValue name="SideMismatch" description="the side does not match the order's">47</validValue>
        <validValue name="TermsMismatch" description="a replace can change only price and quantity; cancel the order and send a new one">48</validValue>
        <validValue name="DuplicateSymbol" description="another instrument already has this symbol">49</validValue>
        <validValue name="UserDisabled" description="the user is disabled or was removed from the user list; an operator can enable it">50</validValue>
        <validValue name="InvalidUser" description="the command needs a valid action, and either a user or a tenant's session">51</validValue>
        <validValue name="InvalidCalendar" description="the calendar is invalid or exceeds a limit, or another session has started a draft">52</validValue>
        <validValue name="UnknownCalendar" description="no calendar has this name">53</validValue>
        <validValue name="InstrumentDelisted" description="the instrument has been delisted">60</validValue>
        <validValue name="InstrumentAmended" description="the instrument's symbol, tick size or lot size has changed; fetch its new terms, and send a new command">61</validValue>
        <validValue name="InvalidAmendment" description="the new id is not above the old one, a size is too far from an earlier one, or the instrument was amended too often">62</validValue>
        <validValue name="InsufficientFunds" description="insufficient funds; reduce the size, cancel open orders or deposit more">63</validValue>
        <validValue name="UnknownAsset" description="the asset is not defined; check its name, or define it first">64</validValue>
        <validValue name="InvalidAsset" description="an asset needs a valid name and 0 to 18 decimals that never change, base and quote must differ, and at most 4,096 assets can exist">65</validValue>
        <validValue name="InexactSizes" description="a lot must be whole base units, and tick size times lot size whole quote units of at most five significant digits, each within the maximum supply">66</validValue>
        <validValue name="InvalidFees" description="fees need a funded instrument or an owner, rates within a cap of at most 10%, and a taker rate of at least 0; the number of owners' rates is limited">67</validValue>
        <validValue name="InstrumentHasOrders" description="an instrument with live orders cannot be funded or change its fee cap; cancel its orders first">68</validValue>
        <validValue name="InvalidOwner" description="the owner is unknown, ambiguous, removed, locked or closed, its name or account is not valid, or the transfer names the same wallet twice">69</validValue>
        <validValue name="InvalidAmount" description="the amount must be positive, within the asset's maximum supply, and have no more decimals than the asset">70</validValue>
        <validValue name="SupplyExceeded" description="the deposit or bust would take a balance beyond the asset's maximum supply">71</validValue>
        <validValue name="OwnerInDeficit" description="a bust has left a wallet of this owner in deficit; cancel its orders or deposit funds first">72</validValue>
        <validValue name="TooManyWallets" description="the venue has reached its limit of wallets; use an existing account">73</validValue>
        <validValue name="InvalidSource" description="a source needs a name of 1 to 16 visible ASCII characters and numbers from 1, and at most 256 sources can exist">74</validValue>
        <validValue name="TransferGap" description="the number is above the source's next one; send the missing transfers first">75</validValue>
        <validValue name="TransferNumberReused" description="the source has already used this number for a different transfer; use its next number">76</validValue>
        <validValue name="TransferTooOld" description="the source used this number too long ago to repeat its result; look it up in the journal">77</validValue>
        <validValue name="UnknownWithdrawal" description="the source has no pending withdrawal with this number; it was settled or never accepted">78</validValue>
        <validValue name="TooManyWithdrawals" description="the venue has reached its limit of pending withdrawals; settle some first">79</validValue>
        <validValue name="UnknownCustomer" description="no customer has this name; check it, or open the customer first">80</validValue>
        <validValue name="CustomerClosed" description="the customer is closed for good; open one with another name">81</validValue>
        <validValue name="NameInUse" description="the name belongs to a user who is no customer; choose another">82</validValue>
        <validValue name="CustomerFrozen" description="the customer is frozen; an operator can unfreeze it">83</validValue>
        <validValue name="CustomerNotEmpty" description="the customer has funds, a deficit or live orders; cancel and pay out first">84</validValue>
        <validValue name="InvalidKey" description="the key was revoked, or issued with another customer or other settings, or a rate exceeds 999,999; create a new key">85</validValue>
        <validValue name="UnknownKey" description="the customer has no such key; check the name and the hash">86</validValue>
        <validValue name="TooManyCustomers" description="the customer has 256 keys, or the venue has reached its limit of customers, keys or clients">87</validValue>
        <validValue name="QuantityBelowMinimum" description="the quantity or the display quantity is below the instrument's minimum order quantity">90</validValue>
        <validValue name="ValueBelowMinimum" description="price times the quantity or the display quantity is below the instrument's minimum order value">91</validValue>
        <validValue name="TooManyAccounts" description="no account number is available for a new name of this owner; use an existing account">95</validValue>
        <validValue name="OutputNotAllowed" description="the service's user lacks a role or a right for this output, or another service has reserved the reply; the service sends it again">96</validValue>
        <validValue name="TopicReserved" description="a service has reserved the replies on this topic, or the recipient is a service that has not used it">97</validValue>
        <validValue name="ServiceConflict" description="the request does not fit the service's present state; see `seriatim service list`">98</validValue>
        <validValue name="TooManyServices" description="the user has 1,024 services, or the service reserves more than 256 topics">99</validValue>
    </enum>
    <type name="OptionalRejectReason" primitiveType="uint8" presence="optional" description="A RejectReason; null unless rejected."/>
    <enum name="CancelReason" encodingType="uint8" description="Reason for which all or part of an order was cancelled.">
        <validValue name="Requested" description="requested by a cancel, a mass cancel, or a reduce of the whole remainder">1</validValue>
        <validValue name="Unfilled" description="the remainder could not be filled immediately">2</validValue>
        <validValue name="Expired" description="the order has expired">3</validValue>
        <validValue name="SelfTrade" description="cancelled by self-trade prevention">4</validValue>
        <validValue name="MinimumNotMet" description="the minimum quantity could not be filled">5</validValue>
        <validValue name="DayEnded" description="the instrument has closed">6</validValue>
        <validValue name="Disconnected" description="the session has disconnected">7</validValue>
        <validValue name="LoggedOff" description="the session has logged off">8</validValue>
        <validValue name="KillSwitch" description="the kill switch of the session or account is engaged">9</validValue>
        <validValue name="Collar" description="the remainder would have traded outside the price collar">10</validValue>
        <validValue name="ValueAboveMaximum" description="the market order would have exceeded the maximum order value">11</validValue>
        <validValue name="AuctionEnded" description="the auction has ended">12</validValue>
        <validValue name="InstrumentDelisted" description="the instrument has been delisted">20</validValue>
        <validValue name="InstrumentAmended" description="the instrument's symbol, tick size or lot size has changed">21</validValue>
        <validValue name="Executed" description="the quantity was executed in a reported trade">22</validValue>
        <validValue name="InsufficientFunds" description="insufficient funds when the stop order was triggered, or after a trade bust">23</validValue>
    </enum>
    <enum name="RefusalReason" encodingType="uint8" description="Reason for which the sequencer did not append a command to the log.">
        <validValue name="Gap" description="the command number is above the expected one; no number was consumed">1</validValue>
        <validValue name="NumberReused" description="the command number was already used with a different body">2</validValue>
        <validValue name="OutcomeForgotten" description="the client has already acknowledged this command number">3</validValue>
        <validValue name="StaleEpoch" description="the session has since logged on elsewhere">4</validValue>
        <validValue name="NotLoggedOn">5</validValue>
        <validValue name="WindowFull" description="too many commands are awaiting a response">6</validValue>
        <validValue name="BadCrc">7</validValue>
        <validValue name="BadFrame" description="the bytes are not a command frame">8</validValue>
        <validValue name="TooLong">9</validValue>
        <validValue name="LogonDenied" description="the proof does not match the challenge">10</validValue>
        <validValue name="UnknownSession">11</validValue>
        <validValue name="IntakeStopped" description="the journal cannot be written; see the node's log">12</validValue>
        <validValue name="UnsupportedVersion" description="the client uses a different protocol version">13</validValue>
        <validValue name="TooManySessions">14</validValue>
        <validValue name="SessionExpired" description="the session was detached for too long; its id is never reused">15</validValue>
        <validValue name="AnotherUsers" description="the session belongs to another user">16</validValue>
        <validValue name="ShareUsed" description="the user has used up its quota of sessions">17</validValue>
        <validValue name="SessionInUse" description="another client is logged on to the session, and this logon yields">18</validValue>
        <validValue name="NotForOthers" description="the user may not log on on behalf of others, or of this user">19</validValue>
        <validValue name="UserDisabled" description="the user is disabled or was removed from the user list">20</validValue>
        <validValue name="UserNotListed" description="the node accepts only users in its user list">21</validValue>
        <validValue name="NotLeader" description="this member of the cluster is not the leader">22</validValue>
        <validValue name="Restored" description="the journal was restored from a backup that ends before the client's position">23</validValue>
        <validValue name="CredentialRevoked" description="the cluster has revoked an API key or FIX client that the logon names">24</validValue>
    </enum>
    <enum name="OutcomeKind" encodingType="uint8" description="Final outcome of a command.">
        <validValue name="Accepted">1</validValue>
        <validValue name="Rejected">2</validValue>
        <validValue name="NotExecuted" description="a QueryOutcome consumed its number, so it will never be executed">3</validValue>
        <validValue name="Forgotten" description="already acknowledged by the client; see the event log">4</validValue>
    </enum>
    <enum name="Durability" encodingType="uint8" description="Guarantee that holds when an event is published.">
        <validValue name="Relaxed" description="sequenced; written to the journal afterwards">1</validValue>
        <validValue name="Fsync" description="committed to this node's disk">2</validValue>
        <validValue name="Quorum" description="committed by a majority">3</validValue>
    </enum>
    <enum name="RaftKind" encodingType="uint8" description="Kind of a Raft message.">
        <validValue name="Append">1</validValue>
        <validValue name="AppendResponse">2</validValue>
        <validValue name="Heartbeat">3</validValue>
        <validValue name="HeartbeatResponse">4</validValue>
        <validValue name="PreVote">5</validValue>
        <validValue name="PreVoteResponse">6</validValue>
        <validValue name="Vote">7</validValue>
        <validValue name="VoteResponse">8</validValue>
        <validValue name="TransferVote" description="a Vote that the leader asked for, so its lease does not apply">9</validValue>
        <validValue name="TimeoutNow" description="the leader hands over to the receiver">10</validValue>
        <validValue name="CatchUp" description="the leader's memory begins after this index, so the receiver must copy segments">11</validValue>
        <validValue name="Salvaged" sinceVersion="7" description="carries the block after index, from a damaged write-ahead log">12</validValue>
    </enum>
    <enum name="MemberRole" encodingType="uint8" description="Role of a member in its cluster.">
        <validValue name="Follower">1</validValue>
        <validValue name="Candidate">2</validValue>
        <validValue name="Leader">3</validValue>
    </enum>
    <enum name="EntryType" encodingType="uint8" description="Content of a log entry.">
        <validValue name="Block" description="sequenced frames">1</validValue>
        <validValue name="Empty" description="no content: a new leader's first entry">2</validValue>
        <validValue name="Membership">3</validValue>
    </enum>
    <enum name="SessionEnd" encodingType="uint8">
        <validValue name="Logoff">1</validValue>
        <validValue name="Disconnected">2</validValue>
        <validValue name="Replaced" description="by a new logon">3</validValue>
        <validValue name="Expired" description="detached for too long; the session has ended for good">4</validValue>
        <validValue name="UserDisabled" description="its user was disabled; appears only in the log">5</validValue>
    </enum>
    <set name="EventFlags" encodingType="uint8">
        <choice name="Last" description="the command's last event for this session">0</choice>
        <choice name="Repeated" description="the response to a resent command">1</choice>
    </set>

    <set name="Roles" encodingType="uint8" description="Permissions of a user.">
        <choice name="Trade" description="enter its own orders">0</choice>
        <choice name="Administer" description="manage instruments, phases and limits">1</choice>
        <choice name="Observe" description="follow the events of all sessions">2</choice>
        <choice name="Gateway" description="log on on behalf of others">3</choice>
        <choice name="Publish" description="publish messages">4</choice>
        <choice name="Treasury" description="deposit, withdraw and transfer funds">5</choice>
        <choice name="Topics" description="use the topics that are listed for the user">6</choice>
    </set>

    <enum name="FollowContent" encodingType="uint8" description="Stream that a follower subscribes to.">
        <validValue name="Order" description="blocks of the journal">1</validValue>
        <validValue name="Events" description="records of the event log">2</validValue>
    </enum>
    <enum name="FollowEnd" encodingType="uint8" description="Reason for which a follower's stream has ended.">
        <validValue name="Denied" description="the proof does not match the challenge">1</validValue>
        <validValue name="UnsupportedVersion">2</validValue>
        <validValue name="TooMany" description="the limit of followers has been reached">3</validValue>
        <validValue name="Gone" description="the position was truncated; seq is the first available">4</validValue>
        <validValue name="Rewound" description="the preceding seq was lost in a crash; rewind to seq">5</validValue>
        <validValue name="Stopping" description="the recorder is stopping">6</validValue>
        <validValue name="Failed" description="the log or journal cannot be read; see the recorder's log">7</validValue>
        <validValue name="NotAllowed" description="the user lacks the required role">8</validValue>
        <validValue name="OtherJournal" description="this recorder's journal is not the one followed before">9</validValue>
        <validValue name="Complete" description="everything requested has been sent">10</validValue>
    </enum>
    <enum name="MissedReason" encodingType="uint8" description="Reason for which a client cannot recover events of its session.">
        <validValue name="NoRecorder" description="no recorder responded">1</validValue>
        <validValue name="Refused" description="the recorder refused this client; see the client's log">2</validValue>
        <validValue name="Gone" description="the event log does not reach back that far">3</validValue>
        <validValue name="TakenBack" description="the events were delivered, then rolled back by a crash of a relaxed node">4</validValue>
        <validValue name="Copies" description="drop copies that were due while this session was detached">5</validValue>
        <validValue name="NotPolled" description="the program kept calling without polling, and the client ran out of space">6</validValue>
    </enum>
    <type name="FeedId" primitiveType="uint64" description="Id of a journal's market data feed: the first bytes of its cluster id."/>
    <type name="MarketNumber" primitiveType="uint64" description="Position of a message in the market data feed, from 1."/>
    <set name="MarketFlags" encodingType="uint8">
        <choice name="EndOfEvent" description="the command's last market data message; books are consistent after it">0</choice>
        <choice name="Auction" description="traded in an auction">1</choice>
        <choice name="Retired" description="in MarketPhase: the instrument was delisted, or continues under another id">2</choice>
    </set>
    <enum name="MarketRequestKind" encodingType="uint8" description="Subject of a receiver's request.">
        <validValue name="Messages" description="a retransmission of market data messages">1</validValue>
        <validValue name="Snapshot">2</validValue>
    </enum>
    <enum name="MarketRequestEnd" encodingType="uint8" description="Reason for which the response to a request has ended.">
        <validValue name="Done">1</validValue>
        <validValue name="NotYet" description="those message numbers have not been assigned yet">2</validValue>
        <validValue name="Gone" description="the log does not reach back that far; use a snapshot">3</validValue>
        <validValue name="TooMuch" description="too many messages or requests at once">4</validValue>
        <validValue name="UnsupportedVersion">5</validValue>
        <validValue name="Failed" description="the log cannot be read; see the publisher's log">6</validValue>
    </enum>
</types>
