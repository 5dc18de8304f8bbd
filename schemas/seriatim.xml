<?xml version="1.0" encoding="UTF-8" standalone="yes"?>
<!-- All messages of the bus. Field ids are FIX tags where one exists; custom ids start at 10001. Template ids are grouped:
     1 bus headers, 10 order entry, 20 between a client and a node (never sequenced), 30 sequenced by the node itself,
     40 events, 60 administration, 70 event log and followers, 80 market data, 110 further commands,
     120 between the members of a cluster, 130 trading calendars, 160 funds, 170 customers.
     docs/reference/protocol.md describes their use. -->
<sbe:messageSchema xmlns:sbe="http://fixprotocol.io/2016/sbe"
                   xmlns:xi="http://www.w3.org/2001/XInclude"
                   package="seriatim" id="5301" version="8" semanticVersion="0.1" byteOrder="littleEndian"
                   description="Messages of the bus: headers, orders, sessions, events, administration and journal blocks.">
    <xi:include href="types.xml"/>

    <!-- Bus headers: each precedes a body and gives its length. -->

    <sbe:message name="Command" id="1" description="Ingress header of each command of a session.">
        <field name="number" id="34" type="CommandNumber"/>
        <field name="ackedThrough" id="10001" type="CommandNumber" description="outcomes up to this command number may be discarded"/>
        <field name="session" id="10002" type="SessionId"/>
        <field name="sessionEpoch" id="10003" type="Epoch"/>
        <field name="crc" id="10004" type="Crc32c" description="of the body"/>
        <field name="bodyLength" id="9" type="LengthBytes"/>
    </sbe:message>
    <sbe:message name="Sequenced" id="2" description="Log header of each command frame in a block.">
        <field name="seq" id="10005" type="SequenceNumber"/>
        <field name="time" id="60" type="TimeNs" description="never earlier than that of the previous seq"/>
        <field name="epoch" id="10006" type="Epoch" description="of the log"/>
        <field name="bodyLength" id="9" type="LengthBytes" description="of the command frame"/>
    </sbe:message>
    <sbe:message name="Event" id="3" description="Egress header of each event.">
        <field name="seq" id="10005" type="SequenceNumber" description="of the command that caused it"/>
        <field name="time" id="60" type="TimeNs"/>
        <field name="number" id="34" type="CommandNumber" description="of the session's own command; 0 if caused by another session"/>
        <field name="session" id="10002" type="SessionId" description="the recipient"/>
        <field name="epoch" id="10006" type="Epoch" description="of the log"/>
        <field name="index" id="10007" type="uint32" description="index among the events of its seq, from 0"/>
        <field name="bodyLength" id="9" type="uint16"/>
        <field name="flags" id="10008" type="EventFlags"/>
        <field name="durability" id="10009" type="Durability"/>
    </sbe:message>
    <sbe:message name="BlockHeader" id="4" description="Journal header of a block of frames.">
        <field name="index" id="10010" type="LogIndex"/>
        <field name="term" id="10011" type="uint64"/>
        <field name="firstSeq" id="10012" type="SequenceNumber"/>
        <field name="time" id="60" type="TimeNs" description="of the last frame"/>
        <field name="previousHash" id="10013" type="Sha256" description="of the previous block header"/>
        <field name="count" id="10014" type="uint32" description="number of frames"/>
        <field name="bodyLength" id="9" type="LengthBytes" description="of all frames together"/>
        <field name="entryType" id="10015" type="EntryType"/>
        <field name="reserved" id="10016" type="Reserved3"/>
        <field name="crc" id="10004" type="Crc32c" description="of the preceding header bytes, then the frames"/>
    </sbe:message>
    <sbe:message name="CopyTo" id="5" description="Egress prefix of an Event that is a drop copy of another session's event.">
        <field name="session" id="10002" type="SessionId" description="the recipient"/>
    </sbe:message>

    <!-- Order entry: bodies of commands. -->

    <sbe:message name="NewOrder" id="10" semanticType="D">
        <field name="clOrdId" id="11" type="ClOrdId"/>
        <field name="price" id="44" type="OptionalPriceTicks"/>
        <field name="orderQty" id="38" type="QuantityLots"/>
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="account" id="1" type="Account"/>
        <field name="side" id="54" type="Side"/>
        <field name="ordType" id="40" type="OrdType"/>
        <field name="timeInForce" id="59" type="TimeInForce"/>
    </sbe:message>
    <sbe:message name="CancelOrder" id="11" semanticType="F">
        <field name="origClOrdId" id="41" type="ClOrdId"/>
    </sbe:message>
    <sbe:message name="ReduceOrder" id="12" description="Reduces an order's quantity, keeping its priority.">
        <field name="origClOrdId" id="41" type="ClOrdId"/>
        <field name="reduceQty" id="10017" type="QuantityLots" description="quantity to remove"/>
    </sbe:message>
    <sbe:message name="ReplaceOrder" id="13" semanticType="G"
                 description="Amends an order. Priority is kept only if the quantity decreases at the same price.">
        <field name="clOrdId" id="11" type="ClOrdId" description="the order's new client order id"/>
        <field name="origClOrdId" id="41" type="ClOrdId"/>
        <field name="price" id="44" type="PriceTicks"/>
        <field name="orderQty" id="38" type="QuantityLots" description="new total, including the filled quantity"/>
    </sbe:message>
    <sbe:message name="MassCancel" id="14" semanticType="q" description="Cancels the session's own orders, oldest first.">
        <field name="instrument" id="48" type="OptionalInstrumentId" description="null for all"/>
        <field name="side" id="54" type="OptionalSide"/>
        <field name="account" id="1" type="OptionalAccount" sinceVersion="2" description="null for all"/>
    </sbe:message>
    <sbe:message name="NewOrderExtended" id="15" semanticType="D"
                 description="A NewOrder with additional attributes; equivalent to NewOrder if none is set.">
        <field name="clOrdId" id="11" type="ClOrdId"/>
        <field name="price" id="44" type="OptionalPriceTicks"/>
        <field name="stopPx" id="99" type="OptionalPriceTicks" description="null unless a stop order"/>
        <field name="orderQty" id="38" type="QuantityLots"/>
        <field name="displayQty" id="1138" type="OptionalQuantityLots" description="iceberg peak; null to display all"/>
        <field name="minQty" id="110" type="OptionalQuantityLots" description="must trade on entry, or nothing trades"/>
        <field name="expireTime" id="126" type="OptionalTimeNs" description="null unless GoodTillDate"/>
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="account" id="1" type="Account"/>
        <field name="selfTradeGroup" id="2362" type="SelfTradeGroup"/>
        <field name="side" id="54" type="Side"/>
        <field name="ordType" id="40" type="OrdType"/>
        <field name="timeInForce" id="59" type="TimeInForce"/>
        <field name="instructions" id="18" type="ExecInst"/>
        <field name="selfTradePrevention" id="2964" type="SelfTradePrevention"/>
    </sbe:message>
    <sbe:message name="ConfigureSession" id="16" description="Configures cancel-on-disconnect and cancel-on-logoff for the session.">
        <field name="cancelOn" id="10040" type="CancelOn"/>
        <field name="grace" id="10103" type="OptionalDurationNs" sinceVersion="5" description="delay of the cancel after a disconnect; null for none"/>
    </sbe:message>
    <sbe:message name="DropCopy" id="17" description="Subscribes to or unsubscribes from copies of another session's events.">
        <field name="session" id="10002" type="SessionId" description="the source session"/>
        <field name="on" id="10041" type="Boolean"/>
    </sbe:message>
    <sbe:message name="Origin" id="18" description="Optional trailer after a command's fixed part: state that the venue stores for the sending gateway.">
        <field name="nextIn" id="10104" type="OptionalNumber" description="next sequence number that the gateway expects from its client; null for no change"/>
        <field name="key" id="10105" type="CommandKey" description="a later command with this key gets this one's response and is not executed; zeros for none"/>
        <field name="keyLife" id="10106" type="DurationNs" description="lifetime of the key; from logic version 9 on, 0 for the venue's default"/>
    </sbe:message>
    <sbe:message name="AccountName" id="185" sinceVersion="8" description="Extension of an order command or a transfer: its account is the one with this name.">
        <field name="nameDigest" id="10640" type="Sha256" description="of the name"/>
    </sbe:message>
    <sbe:message name="ToAccountName" id="186" sinceVersion="8" description="Extension of a Transfer: its toAccount is the one with this name.">
        <field name="nameDigest" id="10640" type="Sha256" description="of the name"/>
    </sbe:message>
    <sbe:message name="KnownBusts" id="187" sinceVersion="8" description="Extension of an extended replace: the venue adds to its quantity the busts that the sender did not know of.">
        <field name="bustedQty" id="10641" type="QuantityLots" description="the order's busted lots that orderQty includes"/>
    </sbe:message>
    <sbe:message name="NameAccount" id="188" sinceVersion="8" description="Gives an owner's account name its permanent number, unless it has one. The response has the number.">
        <field name="owner" id="10478" type="UserName"/>
        <field name="nameDigest" id="10640" type="Sha256" description="of the name"/>
    </sbe:message>
    <sbe:message name="SetNumbers" id="19" description="Sets the sequence numbers that the venue stores for a gateway. The response is itself a numbered event.">
        <field name="nextIn" id="10104" type="OptionalNumber" description="as in Origin"/>
        <field name="restarts" id="10107" type="Boolean" description="the response is the first event of a new outbound sequence"/>
    </sbe:message>
    <sbe:message name="Publish" id="140" sinceVersion="7" description="A user's message. An Origin goes between its fixed part and the topic.">
        <field name="replyTo" id="10470" type="SequenceNumber" description="of the request; 0 unless this is a reply"/>
        <field name="recipient" id="10471" type="SessionId" description="the sender of that request; 0 unless this is a reply"/>
        <data name="topic" id="10472" type="varStringEncoding" description="at most 64 bytes, without control characters; empty in a probe, which nobody receives"/>
        <data name="payload" id="10473" type="varDataEncoding" description="at most 16,000 bytes; in a probe, empty or a service record"/>
    </sbe:message>

    <!-- Service records (docs/reference/protocol.md). Each is the payload of a probe, which no subscriber receives. -->

    <sbe:message name="ServiceStarted" id="200" sinceVersion="8"
                 description="A copy becomes its service's holder. The topics whose replies it reserves follow, each ended by a zero byte.">
        <field name="logicVersion" id="10800" type="uint32" description="of the service's code, from 1"/>
        <field name="seq" id="10005" type="SequenceNumber" description="a new version handles the inputs after it"/>
        <field name="outputs" id="10801" type="uint64" description="the number of outputs in the log"/>
        <field name="fromSeq" id="10802" type="SequenceNumber" description="the first seq that the service reads"/>
        <field name="holder" id="10803" type="SessionName" description="the copy's host and process"/>
    </sbe:message>
    <sbe:message name="ServiceSettled" id="201" sinceVersion="8" description="The log has all outputs for the inputs up to a seq.">
        <field name="seq" id="10005" type="SequenceNumber"/>
        <field name="time" id="60" type="TimeNs" description="of that seq"/>
        <field name="outputs" id="10801" type="uint64" description="the number of those outputs"/>
        <field name="lastInput" id="10804" type="SequenceNumber" description="the state has not changed after this seq"/>
        <field name="nextTimer" id="10805" type="TimeNs" description="the earliest deadline, or else the highest value"/>
        <field name="handsOver" id="10806" type="Boolean" description="the holder executes no later input"/>
        <field name="hasSnapshots" id="10813" type="Boolean" description="a new version needs a snapshot of this one"/>
        <field name="hasSets" id="10814" type="Boolean" description="it has rebuilt a set, so a copy of an earlier release would differ"/>
    </sbe:message>
    <sbe:message name="ServiceMark" id="202" sinceVersion="8" description="Every copy of the service takes a snapshot after this command."/>
    <sbe:message name="ServiceState" id="203" sinceVersion="8" description="Header of a part of a service's snapshot.">
        <field name="seq" id="10005" type="SequenceNumber" description="of the snapshot"/>
        <field name="bytesBefore" id="10807" type="uint64" description="bytes in earlier parts"/>
        <field name="bytesLeft" id="10139" type="uint64" description="in later parts"/>
    </sbe:message>
    <sbe:message name="ServiceFailure" id="204" sinceVersion="8" description="The holder stops before an input that raises. The error's text follows.">
        <field name="seq" id="10005" type="SequenceNumber" description="of the input, or of the one that set the timer"/>
        <field name="callback" id="10808" type="uint64" description="tells the callbacks for that seq apart"/>
    </sbe:message>
    <sbe:message name="ManageService" id="205" sinceVersion="8" description="A request about a service, from any session.">
        <field name="action" id="10809" type="ServiceAction"/>
        <field name="user" id="553" type="UserName" description="that the service runs as"/>
        <field name="name" id="10108" type="SessionName" description="of the service's session, without the prefix"/>
        <field name="newName" id="10810" type="SessionName" description="for Rename"/>
        <field name="logicVersion" id="10800" type="uint32" description="for HandOver: the version that waits"/>
        <field name="seq" id="10005" type="SequenceNumber" description="for Skip: as in ServiceFailure"/>
        <field name="callback" id="10808" type="uint64" description="for Skip: as in ServiceFailure"/>
    </sbe:message>

    <sbe:message name="CancelOrderExtended" id="110" semanticType="F" sinceVersion="6"
                 description="A cancel that identifies its order by either id. The order must match every field that is set.">
        <field name="orderId" id="37" type="OrderId" description="0 to look the order up by origClOrdId"/>
        <field name="origClOrdId" id="41" type="ClOrdId" description="0 if orderId alone identifies the order"/>
        <field name="instrument" id="48" type="OptionalInstrumentId" description="expected; null for any"/>
        <field name="side" id="54" type="OptionalSide" description="expected"/>
    </sbe:message>
    <sbe:message name="ReplaceOrderExtended" id="111" semanticType="G" sinceVersion="6"
                 description="A replace that identifies its order like CancelOrderExtended. The order must have the expected terms.">
        <field name="orderId" id="37" type="OrderId" description="0 to look the order up by origClOrdId"/>
        <field name="origClOrdId" id="41" type="ClOrdId" description="0 if orderId alone identifies the order"/>
        <field name="clOrdId" id="11" type="ClOrdId" description="the order's new client order id; 0 for no change"/>
        <field name="price" id="44" type="OptionalPriceTicks" description="null for no change"/>
        <field name="stopPx" id="99" type="OptionalPriceTicks" description="new value for a Stop order, expected value for any other; null for no change"/>
        <field name="orderQty" id="38" type="OptionalQuantityLots" description="new total, including the filled quantity; null for no change"/>
        <field name="displayQty" id="1138" type="ExpectedValue"/>
        <field name="expireTime" id="126" type="ExpectedValue"/>
        <field name="account" id="1" type="ExpectedValue"/>
        <field name="selfTradeGroup" id="2362" type="ExpectedValue"/>
        <field name="instrument" id="48" type="OptionalInstrumentId" description="expected; null for any"/>
        <field name="side" id="54" type="OptionalSide" description="expected"/>
        <field name="ordType" id="40" type="ExpectedCode" description="a triggered StopLimit counts as Limit"/>
        <field name="timeInForce" id="59" type="ExpectedCode"/>
        <field name="instructions" id="18" type="ExpectedCode"/>
        <field name="selfTradePrevention" id="2964" type="ExpectedCode"/>
    </sbe:message>

    <!-- Between a client and a node; none of these is ever sequenced. -->

    <sbe:message name="Connect" id="20" description="A client's first message: the channel and stream for responses.">
        <field name="correlationId" id="10018" type="CorrelationId"/>
        <field name="responseStream" id="10019" type="int32"/>
        <field name="protocolVersion" id="10020" type="uint16"/>
        <data name="responseChannel" id="10021" type="varStringEncoding"/>
    </sbe:message>
    <sbe:message name="Challenge" id="21" description="The node's response to Connect.">
        <field name="correlationId" id="10018" type="CorrelationId"/>
        <field name="nonce" id="10022" type="Nonce"/>
    </sbe:message>
    <sbe:message name="Logon" id="22" semanticType="A">
        <field name="correlationId" id="10018" type="CorrelationId"/>
        <field name="session" id="10002" type="SessionId" description="0 for a new one"/>
        <field name="proof" id="10023" type="Sha256" description="HMAC-SHA-256 of nonce, session, instance, resumes and user under the user's key"/>
        <field name="instance" id="10036" type="Instance"/>
        <field name="resumes" id="10037" type="Boolean" description="resume only if this instance held the session last; never take it over from another"/>
        <field name="user" id="553" type="UserName" sinceVersion="1"/>
    </sbe:message>
    <sbe:message name="Heartbeat" id="23" semanticType="0" description="Liveness signal, sent in both directions.">
        <field name="time" id="60" type="TimeNs" description="of the sender"/>
        <field name="seq" id="10005" type="SequenceNumber" description="from a node: the last released seq"/>
    </sbe:message>
    <sbe:message name="Refused" id="24" description="Refusal of a logon, or of a command that did not enter the log.">
        <field name="number" id="34" type="CommandNumber" description="of the command, or the correlation id of a logon"/>
        <field name="expected" id="10024" type="CommandNumber" description="the next command number that the session must send; with NotLeader, the id of the leader or 0; with Restored, the last event that the session still has"/>
        <field name="session" id="10002" type="SessionId"/>
        <field name="reason" id="10025" type="RefusalReason"/>
    </sbe:message>
    <sbe:message name="Throttle" id="154" sinceVersion="8" description="Back pressure for one session, until the next Throttle or logon.">
        <field name="orderLimit" id="10710" type="CommandNumber" description="the last number for a new order, a replace or a message; all ones for no limit"/>
        <field name="reserveLimit" id="10712" type="CommandNumber" description="the last number for any other command"/>
        <field name="session" id="10002" type="SessionId"/>
    </sbe:message>
    <sbe:message name="AwaitReplies" id="155" sinceVersion="8"
                 description="Asks the node to forward the replies to a session's requests, until its logon ends.">
        <field name="session" id="10002" type="SessionId"/>
        <field name="sessionEpoch" id="10003" type="Epoch"/>
    </sbe:message>
    <sbe:message name="Reply" id="156" sinceVersion="8"
                 description="Header of a reply to a session's request. The Publish follows as it is logged.">
        <field name="seq" id="10005" type="SequenceNumber" description="of the reply; 0 without a body"/>
        <field name="time" id="60" type="TimeNs"/>
        <field name="replyTo" id="10470" type="SequenceNumber" description="of the request; 0 if the node has stopped forwarding"/>
        <field name="recipient" id="10471" type="SessionId"/>
        <field name="session" id="10002" type="SessionId" description="the sender of the reply"/>
        <field name="user" id="553" type="UserName" description="the owner of that session"/>
        <field name="bodyLength" id="9" type="LengthBytes" description="0 if forwarding has stopped, or a recorder no longer has the request"/>
        <field name="needsSameTopic" id="10761" type="Boolean" description="the venue has reservations: this answers only a request on its own topic"/>
    </sbe:message>
    <sbe:message name="Outcome" id="25" description="Outcome of a command that was resent or queried.">
        <field name="clOrdId" id="11" type="ClOrdId"/>
        <field name="orderId" id="37" type="OrderId" description="0 if the command referred to no order"/>
        <field name="events" id="10026" type="uint32" description="number of events that the command caused"/>
        <field name="kind" id="10027" type="OutcomeKind"/>
        <field name="reason" id="103" type="OptionalRejectReason"/>
    </sbe:message>
    <sbe:message name="Disconnect" id="26" description="Detaches one session from a shared connection, as if the connection had been lost.">
        <field name="session" id="10002" type="SessionId"/>
        <field name="sessionEpoch" id="10003" type="Epoch"/>
    </sbe:message>
    <sbe:message name="Claim" id="27" description="Optional trailer of a Logon: the requested session and its owner. The proof covers it too.">
        <field name="name" id="10108" type="SessionName" description="with session 0: the user's session of this name, created if necessary"/>
        <field name="onBehalfOf" id="115" type="UserName" description="the session's owner; empty for the user who logs on"/>
        <field name="yields" id="10109" type="Boolean" description="refuse the logon if another client is logged on to the session"/>
        <field name="tenant" id="10120" type="SessionName" sinceVersion="6" description="label of the gateway's client that owns the session within its user; empty for no change"/>
        <field name="clientTag" id="10121" type="ClientTag" sinceVersion="6" description="zeros for no change"/>
        <field name="lastEvent" id="10136" type="OptionalNumber" sinceVersion="6" description="the last event that the client has; refuse the logon if a restore has lost it"/>
        <field name="copiesSeq" id="10300" type="SequenceNumber" sinceVersion="6" description="unless 0, asks for a Resend: the client has all drop copies of earlier frames"/>
        <field name="copiesCount" id="10301" type="uint32" sinceVersion="6" description="number of drop copies of that frame that it has"/>
        <field name="credentialCount" id="10460" type="uint16" sinceVersion="7" description="number of encrypted credentials, of 32 bytes each, after this message"/>
        <field name="credentialsProof" id="10461" type="Sha256" sinceVersion="7" description="HMAC of those credentials"/>
    </sbe:message>
    <sbe:message name="Leadership" id="28" description="From every member of a cluster to its clients: when the leader changes, and five times a second.">
        <field name="member" id="10302" type="MemberId" description="the sender"/>
        <field name="term" id="10011" type="uint64"/>
        <field name="leader" id="10130" type="MemberId"/>
        <field name="seq" id="10005" type="SequenceNumber" description="the sender's last executed frame"/>
        <field name="rollCall" id="10410" type="Boolean" sinceVersion="7" description="the leader asks each client for a presence logon"/>
    </sbe:message>
    <sbe:message name="MemberAddresses" id="153" sinceVersion="7" description="The advertised channels of one member. One message holds those of all members.">
        <field name="cluster" id="10081" type="ClusterId"/>
        <field name="sender" id="10440" type="MemberId"/>
        <field name="member" id="10302" type="MemberId"/>
        <data name="ingress" id="10441" type="varStringEncoding" description="its UDP channels, separated by spaces"/>
        <data name="recorder" id="10442" type="varStringEncoding" description="empty for none, like the following"/>
        <data name="marketChannel" id="10443" type="varStringEncoding"/>
        <data name="marketRequests" id="10444" type="varStringEncoding"/>
    </sbe:message>
    <sbe:message name="Resend" id="29" description="From a new leader: the session's events after the Claim's last one follow, and then its SessionOpened.">
        <field name="correlationId" id="10018" type="CorrelationId" description="of the logon"/>
        <field name="copies" id="10303" type="Boolean" description="all drop copies that the client lacks follow too"/>
    </sbe:message>
    <sbe:message name="StateQuery" id="151" sinceVersion="7"
                 description="Follows a Logon in place of a Claim. Opens no session, and requests a StateReport.">
        <field name="symbol" id="55" type="Symbol" description="the symbol to look up; empty for none"/>
    </sbe:message>
    <sbe:message name="StateReport" id="152" sinceVersion="7"
                 description="The response to a StateQuery, sent once the node has confirmed that it leads.">
        <field name="correlationId" id="10018" type="CorrelationId"/>
        <field name="seq" id="10005" type="SequenceNumber" description="covers all that was acknowledged before the query"/>
        <field name="instrument" id="48" type="InstrumentId" description="the first one with the symbol"/>
        <field name="count" id="10014" type="uint32" description="of the listed instruments with the symbol"/>
        <field name="epoch" id="10006" type="Epoch" sinceVersion="8" description="of the command with that seq"/>
        <field name="time" id="60" type="OptionalTimeNs" sinceVersion="8" description="of that command; with the epoch it identifies the history"/>
    </sbe:message>

    <!-- Commands that the node itself appends to the log (session 0), except Logoff and QueryOutcome, which clients send. -->

    <sbe:message name="OpenSession" id="30" description="A successful logon.">
        <field name="session" id="10002" type="SessionId"/>
        <field name="sessionEpoch" id="10003" type="Epoch"/>
        <field name="instance" id="10036" type="Instance"/>
        <field name="user" id="553" type="UserName" sinceVersion="1"/>
        <field name="roles" id="10038" type="Roles" sinceVersion="1" description="for this logon; all roles if the field is absent"/>
        <field name="name" id="10108" type="SessionName" sinceVersion="5" description="by which the user can look up a new session later"/>
        <field name="tenant" id="10120" type="SessionName" sinceVersion="6" description="label of the gateway's client that owns the session within its user; empty for no change"/>
        <field name="clientTag" id="10121" type="ClientTag" sinceVersion="6" description="zeros for no change"/>
    </sbe:message>
    <sbe:message name="CloseSession" id="31">
        <field name="session" id="10002" type="SessionId"/>
        <field name="sessionEpoch" id="10003" type="Epoch"/>
        <field name="end" id="10028" type="SessionEnd"/>
    </sbe:message>
    <sbe:message name="OpenEpoch" id="32" description="Marks a start of the node and the beginning of a new epoch.">
        <field name="epoch" id="10006" type="Epoch" description="the previous one plus 1; any higher one opens a generation, after a restore"/>
        <field name="logicVersion" id="10029" type="uint32" description="the engine's logic version from here on"/>
        <field name="durability" id="10009" type="Durability"/>
        <field name="firstSession" id="10034" type="SessionId" description="lowest session id that this epoch may assign"/>
        <field name="sessionExpiry" id="10035" type="DurationNs" description="a session expires after being detached this long; 0 for never"/>
        <field name="keysMax" id="10750" type="OptionalCount" sinceVersion="8" description="capacity for idempotency keys, from logic version 9 on; null for the default"/>
        <field name="defaultKeyLife" id="10751" type="OptionalDurationNs" sinceVersion="8" description="lifetime of a key that states none; null for one day"/>
    </sbe:message>
    <sbe:message name="Tick" id="33" description="Advances the engine's time without an order."/>
    <sbe:message name="Logoff" id="34" semanticType="5" description="A client's last command."/>
    <sbe:message name="QueryOutcome" id="35"
                 description="Queries the outcome of one of the session's commands, which is never executed afterwards. Has number 0 itself.">
        <field name="number" id="34" type="CommandNumber" description="of the queried command"/>
    </sbe:message>

    <sbe:message name="AssignToUser" id="36" description="Assigns a range of accounts or self-trade groups to a user until the epoch ends.">
        <field name="first" id="10060" type="uint32" description="lowest id"/>
        <field name="last" id="10061" type="uint32" description="highest id, inclusive"/>
        <field name="user" id="553" type="UserName"/>
        <field name="kind" id="10062" type="AssignedKind"/>
    </sbe:message>
    <sbe:message name="GrantTopic" id="206" sinceVersion="8" description="Gives a user a right on a topic until the epoch ends. A grant to the operator withdraws all.">
        <field name="user" id="553" type="UserName"/>
        <field name="topic" id="10811" type="SessionName" description="a final asterisk stands for any text"/>
        <field name="right" id="10812" type="TopicRight"/>
    </sbe:message>
    <sbe:message name="GrantSessions" id="37" description="Extends the range of session ids that the epoch may assign.">
        <field name="end" id="10063" type="SessionId" description="exclusive upper bound"/>
    </sbe:message>
    <sbe:message name="ListUser" id="38" sinceVersion="6" description="A user was added to or removed from the node's user list. A removed user counts as disabled.">
        <field name="user" id="553" type="UserName"/>
        <field name="listed" id="10122" type="Boolean"/>
        <field name="secret" id="10600" type="SecretDigest" sinceVersion="8" description="of the user's key"/>
    </sbe:message>
    <sbe:message name="ChangeSetting" id="39" sinceVersion="7" description="One part of an atomic change of a cluster's settings. An empty value deletes its entry.">
        <field name="name" id="10420" type="SettingName"/>
        <field name="part" id="10421" type="SettingPart"/>
        <field name="partBytes" id="10422" type="uint8" description="number of bytes of the part that are in use"/>
        <field name="completes" id="10423" type="Boolean" description="the last part, with which the whole change takes effect"/>
    </sbe:message>

    <!-- Events: bodies that follow an Event header. -->

    <sbe:message name="Accepted" id="40" description="The order is live, or about to be filled.">
        <field name="orderId" id="37" type="OrderId"/>
        <field name="clOrdId" id="11" type="ClOrdId"/>
        <field name="price" id="44" type="OptionalPriceTicks"/>
        <field name="orderQty" id="38" type="QuantityLots"/>
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="account" id="1" type="Account"/>
        <field name="side" id="54" type="Side"/>
        <field name="ordType" id="40" type="OrdType"/>
        <field name="timeInForce" id="59" type="TimeInForce"/>
    </sbe:message>
    <sbe:message name="Rejected" id="41">
        <field name="clOrdId" id="11" type="ClOrdId" description="of the order that the command referred to; 0 if none"/>
        <field name="refTemplate" id="372" type="uint16" description="of the command"/>
        <field name="reason" id="103" type="RejectReason"/>
    </sbe:message>
    <sbe:message name="Filled" id="42">
        <field name="orderId" id="37" type="OrderId"/>
        <field name="clOrdId" id="11" type="ClOrdId"/>
        <field name="lastPx" id="31" type="PriceTicks"/>
        <field name="lastQty" id="32" type="QuantityLots"/>
        <field name="leavesQty" id="151" type="QuantityLots"/>
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="side" id="54" type="Side"/>
        <field name="liquidity" id="851" type="Liquidity"/>
        <field name="tradeId" id="1003" type="TradeId" sinceVersion="2" description="the same for both parties"/>
        <field name="feeLow" id="10491" type="uint64" sinceVersion="7" description="the fee in the quote asset, split like an Amount"/>
        <field name="feeHigh" id="10492" type="int64" sinceVersion="7" description="negative for a rebate"/>
        <field name="feeExponent" id="10493" type="int8" sinceVersion="7"/>
        <field name="feeTerms" id="10494" type="uint64" sinceVersion="7" description="the fee's packed rate and scale; absent if unfunded"/>
    </sbe:message>
    <sbe:message name="Reduced" id="43">
        <field name="orderId" id="37" type="OrderId"/>
        <field name="clOrdId" id="11" type="ClOrdId"/>
        <field name="reduceQty" id="10017" type="QuantityLots"/>
        <field name="leavesQty" id="151" type="QuantityLots"/>
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="reason" id="10030" type="CancelReason" sinceVersion="2" description="Requested where the field is absent"/>
    </sbe:message>
    <sbe:message name="Cancelled" id="44">
        <field name="orderId" id="37" type="OrderId"/>
        <field name="clOrdId" id="11" type="ClOrdId"/>
        <field name="cxlQty" id="84" type="QuantityLots" description="the cancelled remainder"/>
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="reason" id="10030" type="CancelReason"/>
    </sbe:message>
    <sbe:message name="Replaced" id="45">
        <field name="orderId" id="37" type="OrderId" description="unchanged"/>
        <field name="clOrdId" id="11" type="ClOrdId"/>
        <field name="origClOrdId" id="41" type="ClOrdId"/>
        <field name="price" id="44" type="PriceTicks"/>
        <field name="orderQty" id="38" type="QuantityLots"/>
        <field name="leavesQty" id="151" type="QuantityLots"/>
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="priorityKept" id="10031" type="Boolean"/>
    </sbe:message>
    <sbe:message name="MassCancelled" id="46" semanticType="r" description="Response to a mass cancel; follows the Cancelled events that it counts.">
        <field name="affected" id="533" type="uint32" description="number of orders cancelled so far"/>
        <field name="response" id="1375" type="MassCancelResponse" sinceVersion="2" description="Completed where the field is absent"/>
    </sbe:message>
    <sbe:message name="SessionOpened" id="47">
        <field name="nextNumber" id="10032" type="CommandNumber" description="the next command number that the session must send"/>
        <field name="session" id="10002" type="SessionId"/>
        <field name="sessionEpoch" id="10003" type="Epoch"/>
        <field name="window" id="10033" type="uint32" description="maximum number of commands awaiting a response"/>
        <field name="nextEvent" id="10064" type="EventNumber" sinceVersion="5"
               description="of the first event delivered to this logon; 0 if the logic version does not number events"/>
        <field name="takesCopies" id="10065" type="Boolean" sinceVersion="5"
               description="the session subscribes to drop copies, and received none while detached"/>
        <field name="correlationId" id="10018" type="CorrelationId" sinceVersion="5" description="of the logon"/>
        <field name="nextIn" id="10110" type="CommandNumber" sinceVersion="5" description="from the last Origin or SetNumbers; initially 1"/>
        <field name="countsFrom" id="10111" type="EventNumber" sinceVersion="5" description="first event since SetNumbers last restarted the sequence; initially 1"/>
        <field name="logicVersion" id="10029" type="uint32" sinceVersion="6" description="under which this logon's commands are executed"/>
        <field name="generation" id="10137" type="Epoch" sinceVersion="6" description="1 until the journal is restored from a backup"/>
        <field name="numbersStale" id="10138" type="Boolean" sinceVersion="6" description="SetNumbers has not restarted the sequence since a restore"/>
    </sbe:message>
    <sbe:message name="SessionClosed" id="48">
        <field name="session" id="10002" type="SessionId"/>
        <field name="sessionEpoch" id="10003" type="Epoch"/>
        <field name="end" id="10028" type="SessionEnd"/>
    </sbe:message>
    <sbe:message name="InstrumentDefined" id="49">
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="symbol" id="55" type="Symbol"/>
        <field name="tickSize" id="969" type="Decimal"/>
        <field name="lotSize" id="561" type="Decimal"/>
    </sbe:message>

    <sbe:message name="AcceptedExtended" id="50" description="Like Accepted, for a NewOrderExtended.">
        <field name="orderId" id="37" type="OrderId"/>
        <field name="clOrdId" id="11" type="ClOrdId"/>
        <field name="price" id="44" type="OptionalPriceTicks"/>
        <field name="stopPx" id="99" type="OptionalPriceTicks"/>
        <field name="orderQty" id="38" type="QuantityLots"/>
        <field name="displayQty" id="1138" type="OptionalQuantityLots"/>
        <field name="minQty" id="110" type="OptionalQuantityLots"/>
        <field name="expireTime" id="126" type="OptionalTimeNs"/>
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="account" id="1" type="Account"/>
        <field name="selfTradeGroup" id="2362" type="SelfTradeGroup"/>
        <field name="side" id="54" type="Side"/>
        <field name="ordType" id="40" type="OrdType"/>
        <field name="timeInForce" id="59" type="TimeInForce"/>
        <field name="instructions" id="18" type="ExecInst"/>
        <field name="selfTradePrevention" id="2964" type="SelfTradePrevention"/>
    </sbe:message>
    <sbe:message name="Triggered" id="51" description="A stop order was triggered by a trade and executes next.">
        <field name="orderId" id="37" type="OrderId"/>
        <field name="clOrdId" id="11" type="ClOrdId"/>
        <field name="instrument" id="48" type="InstrumentId"/>
    </sbe:message>
    <sbe:message name="Refreshed" id="52" description="An iceberg displays its next slice, at the back of its queue.">
        <field name="orderId" id="37" type="OrderId"/>
        <field name="clOrdId" id="11" type="ClOrdId"/>
        <field name="displayQty" id="1138" type="QuantityLots" description="the new displayed quantity"/>
        <field name="leavesQty" id="151" type="QuantityLots"/>
        <field name="instrument" id="48" type="InstrumentId"/>
    </sbe:message>
    <sbe:message name="PhaseChanged" id="53">
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="phase" id="625" type="TradingPhase"/>
    </sbe:message>
    <sbe:message name="Uncrossed" id="54" description="An auction has ended; its fills follow.">
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="price" id="31" type="PriceTicks" description="of all fills"/>
        <field name="volume" id="32" type="QuantityLots"/>
    </sbe:message>
    <sbe:message name="Administered" id="55" description="Acknowledges a message, or a command that changes a setting.">
        <field name="refTemplate" id="372" type="uint16" description="of the command"/>
        <field name="id" id="10046" type="uint32" description="the instrument, session or account of the command"/>
    </sbe:message>
    <sbe:message name="TradeBusted" id="56" description="A trade was voided; the orders are unchanged.">
        <field name="tradeId" id="1003" type="TradeId"/>
        <field name="orderId" id="37" type="OrderId"/>
        <field name="clOrdId" id="11" type="ClOrdId"/>
        <field name="lastPx" id="31" type="PriceTicks"/>
        <field name="lastQty" id="32" type="QuantityLots"/>
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="side" id="54" type="Side" description="of the order"/>
        <field name="feeLow" id="10491" type="uint64" sinceVersion="7" description="the fee that is returned, as in Filled"/>
        <field name="feeHigh" id="10492" type="int64" sinceVersion="7" description="negative for a rebate"/>
        <field name="feeExponent" id="10493" type="int8" sinceVersion="7"/>
        <field name="feeTerms" id="10494" type="uint64" sinceVersion="7" description="the fee's packed rate and scale; absent if unfunded"/>
    </sbe:message>
    <sbe:message name="EventsMissed" id="57" description="Reports events that cannot be recovered. Generated by the client, never sent by a node.">
        <field name="count" id="10066" type="uint64" description="number of events; 0 if unknown"/>
        <field name="reason" id="10067" type="MissedReason"/>
    </sbe:message>

    <!-- Administration: bodies of commands. -->

    <sbe:message name="DefineInstrument" id="60">
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="symbol" id="55" type="Symbol"/>
        <field name="tickSize" id="969" type="Decimal" description="the price of one tick"/>
        <field name="lotSize" id="561" type="Decimal" description="the quantity of one lot"/>
    </sbe:message>
    <sbe:message name="SetInstrumentRules" id="61" description="Replaces all rules of an instrument; a null rule is not checked.">
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="bandLow" id="1148" type="OptionalPriceTicks" description="lowest allowed order price"/>
        <field name="bandHigh" id="1149" type="OptionalPriceTicks" description="highest allowed order price"/>
        <field name="collar" id="10042" type="OptionalPriceTicks" description="maximum distance from the last price at which an order may trade"/>
        <field name="referencePrice" id="1150" type="OptionalPriceTicks" description="used until there is a last price"/>
        <field name="maxOrderQty" id="1140" type="OptionalQuantityLots"/>
        <field name="maxOrderValue" id="10043" type="OptionalValue"/>
    </sbe:message>
    <sbe:message name="SetInstrumentRulesExtended" id="180" sinceVersion="8"
                 description="SetInstrumentRules with minimums. A venue below logic version 9 rejects it.">
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="bandLow" id="1148" type="OptionalPriceTicks" description="lowest allowed order price"/>
        <field name="bandHigh" id="1149" type="OptionalPriceTicks" description="highest allowed order price"/>
        <field name="collar" id="10042" type="OptionalPriceTicks" description="maximum distance from the last price at which an order may trade"/>
        <field name="referencePrice" id="1150" type="OptionalPriceTicks" description="used until there is a last price"/>
        <field name="maxOrderQty" id="1140" type="OptionalQuantityLots"/>
        <field name="maxOrderValue" id="10043" type="OptionalValue"/>
        <field name="minOrderQty" id="562" type="OptionalQuantityLots"/>
        <field name="minOrderValue" id="10620" type="OptionalValue"/>
    </sbe:message>
    <sbe:message name="SetPhase" id="62">
        <field name="instrument" id="48" type="OptionalInstrumentId" description="null for all"/>
        <field name="phase" id="625" type="TradingPhase"/>
    </sbe:message>
    <sbe:message name="SchedulePhase" id="63" description="Schedules a phase change.">
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="time" id="60" type="TimeNs" description="of the first occurrence"/>
        <field name="interval" id="10044" type="DurationNs" description="between occurrences; 0 for once"/>
        <field name="phase" id="625" type="TradingPhase"/>
    </sbe:message>
    <sbe:message name="ClearSchedule" id="64" description="Removes all scheduled phase changes of an instrument.">
        <field name="instrument" id="48" type="InstrumentId"/>
    </sbe:message>
    <sbe:message name="BustTrade" id="65" description="Voids a trade.">
        <field name="tradeId" id="1003" type="TradeId"/>
    </sbe:message>
    <sbe:message name="SetLimits" id="66" description="Replaces all limits of a session or an account; a null limit is not checked.">
        <field name="scope" id="10045" type="RiskScope"/>
        <field name="id" id="10046" type="uint32" description="of the session or the account"/>
        <field name="maxOrderQty" id="1140" type="OptionalQuantityLots"/>
        <field name="maxOrderValue" id="10043" type="OptionalValue"/>
        <field name="maxPosition" id="10047" type="OptionalQuantityLots" description="long or short, in each instrument"/>
        <field name="rateInterval" id="10048" type="DurationNs" description="0 for no rate limit"/>
        <field name="maxMessages" id="10049" type="OptionalCount" description="per interval"/>
        <field name="maxOpenOrders" id="10050" type="OptionalCount"/>
        <field name="cancelOn" id="10040" type="CancelOn"/>
    </sbe:message>
    <sbe:message name="SetPosition" id="67" description="Sets the position of a session or an account.">
        <field name="scope" id="10045" type="RiskScope"/>
        <field name="id" id="10046" type="uint32" description="of the session or the account"/>
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="position" id="10051" type="SignedLots"/>
    </sbe:message>
    <sbe:message name="SetKillSwitch" id="68" description="While engaged, all orders of the session or account are cancelled and new ones rejected.">
        <field name="scope" id="10045" type="RiskScope"/>
        <field name="id" id="10046" type="uint32" description="of the session or the account"/>
        <field name="engaged" id="10052" type="Boolean"/>
    </sbe:message>
    <sbe:message name="SetHalt" id="69" description="Halts an instrument in any phase, or lifts the halt so that its current phase resumes.">
        <field name="instrument" id="48" type="OptionalInstrumentId" description="null for all"/>
        <field name="on" id="10041" type="Boolean"/>
    </sbe:message>
    <sbe:message name="AmendInstrument" id="117" sinceVersion="6" description="Continues an instrument with other terms under a new id, and retires its old id.">
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="successor" id="10170" type="InstrumentId" description="an unused id above the old one"/>
        <field name="symbol" id="55" type="Symbol"/>
        <field name="tickSize" id="969" type="Decimal" description="the price of one tick"/>
        <field name="lotSize" id="561" type="Decimal" description="the quantity of one lot"/>
    </sbe:message>
    <sbe:message name="DelistInstrument" id="118" sinceVersion="6" description="Closes an instrument permanently, cancels its orders and frees its symbol.">
        <field name="instrument" id="48" type="InstrumentId"/>
    </sbe:message>
    <sbe:message name="ReportTrade" id="141" sinceVersion="7" description="Records a trade that was matched elsewhere. It has no parties and changes no order.">
        <field name="lastPx" id="31" type="PriceTicks" description="the nearest tick"/>
        <field name="lastQty" id="32" type="QuantityLots"/>
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="aggressor" id="2446" type="OptionalSide" description="Both if there is none, or it is unknown"/>
        <field name="kind" id="10474" type="TradeKind" description="any but Matched"/>
        <field name="priceOffset" id="10475" type="int8" description="the exact price minus lastPx, in hundredths of a tick from -50 to 50"/>
    </sbe:message>
    <sbe:message name="ReportExecution" id="142" sinceVersion="7" description="A ReduceOrder with the reason Executed. It adds no volume; ReportTrade does.">
        <field name="origClOrdId" id="41" type="ClOrdId"/>
        <field name="quantity" id="32" type="QuantityLots" description="quantity to remove"/>
    </sbe:message>
    <sbe:message name="SetLastPrice" id="143" sinceVersion="8" description="Sets the last price of an instrument that follows another market, and triggers its stops.">
        <field name="lastPx" id="31" type="PriceTicks" description="0 keeps the last price"/>
        <field name="uncrossQty" id="10820" type="QuantityLots" description="up to this much of a crossed book first trades at that price, as in an auction"/>
        <field name="instrument" id="48" type="InstrumentId"/>
    </sbe:message>
    <sbe:message name="ReportAggressor" id="144" sinceVersion="8" description="An immediate-or-cancel limit order for another market's aggressor. Its trades trigger no stop.">
        <field name="clOrdId" id="11" type="ClOrdId"/>
        <field name="price" id="44" type="PriceTicks"/>
        <field name="orderQty" id="38" type="QuantityLots"/>
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="side" id="54" type="Side"/>
        <field name="selfTradePrevention" id="2964" type="SelfTradePrevention"/>
    </sbe:message>
    <sbe:message name="SetCustomerStatus" id="170" sinceVersion="8" description="Opens, freezes, unfreezes or closes a customer.">
        <field name="customer" id="10601" type="UserName"/>
        <field name="action" id="10602" type="CustomerAction"/>
    </sbe:message>

    <sbe:message name="IssueKey" id="171" sinceVersion="8" description="Gives a customer an API key.">
        <field name="customer" id="10601" type="UserName"/>
        <field name="keyHash" id="10603" type="Sha256"/>
        <field name="requestsPerSecond" id="10604" type="uint32" description="0 for no limit"/>
        <field name="ordersPerSecond" id="10605" type="uint32" description="0 for no limit"/>
        <field name="readOnly" id="10606" type="Boolean"/>
    </sbe:message>

    <sbe:message name="RevokeKey" id="172" sinceVersion="8" description="Revokes a customer's API key.">
        <field name="customer" id="10601" type="UserName"/>
        <field name="keyHash" id="10603" type="Sha256" description="zeros for all of the customer's keys"/>
    </sbe:message>

    <sbe:message name="ListClient" id="173" sinceVersion="8" description="A gateway lists or removes an API key or a FIX client of its settings.">
        <field name="alias" id="10607" type="UserName" description="the client's name in commands, such as key:bob"/>
        <field name="owner" id="10478" type="UserName"/>
        <field name="secret" id="10600" type="SecretDigest"/>
        <field name="gateway" id="10608" type="uint64" description="lets a starting gateway recognise the clients that it has listed"/>
        <field name="listed" id="10122" type="Boolean"/>
    </sbe:message>

    <sbe:message name="OwnersRequest" id="174" sinceVersion="8"
                 description="Requests customers, credentials or one owner's funds from the replay service, which sends FundsChunks.">
        <field name="correlationId" id="10018" type="CorrelationId"/>
        <field name="proof" id="10023" type="Sha256" description="as in FollowRequest"/>
        <field name="user" id="553" type="UserName"/>
        <field name="subject" id="10609" type="OwnersSubject"/>
        <field name="owner" id="10478" type="UserName" description="in any spelling; empty for all customers"/>
        <field name="generation" id="10137" type="Epoch" description="of an earlier response, to get only the customers that have changed since; otherwise 0"/>
        <field name="revision" id="10610" type="uint64" description="of that response"/>
    </sbe:message>

    <sbe:message name="SetUserStatus" id="112" sinceVersion="6" description="Disables, enables, kills or releases a user in all of its sessions.">
        <field name="user" id="553" type="UserName" description="empty if session is given"/>
        <field name="session" id="10002" type="SessionId" description="instead of user: the session's tenant or, if it has none, its user; otherwise 0"/>
        <field name="action" id="10123" type="UserAction"/>
    </sbe:message>

    <!-- Trading calendars: bodies of administration commands. -->

    <sbe:message name="DraftCalendarOffset" id="130" sinceVersion="6" description="Appends an offset from UTC to the draft of a calendar, in ascending order.">
        <field name="sinceSeconds" id="10400" type="uint32" description="Unix time from which it applies; 0 starts a new draft"/>
        <field name="offsetSeconds" id="10401" type="int32" description="local time minus UTC"/>
    </sbe:message>
    <sbe:message name="DraftCalendarPhase" id="131" sinceVersion="6" description="Appends a phase change to the draft, ascending by date, weekday and second.">
        <field name="date" id="10402" type="uint32" description="days since 1970-01-01; 0 for a weekly change"/>
        <field name="weekday" id="10403" type="uint8" description="1 (Monday) to 7; 0 for a change on a date"/>
        <field name="second" id="10404" type="uint32" description="local time of day"/>
        <field name="phase" id="625" type="TradingPhase"/>
    </sbe:message>
    <sbe:message name="SetCalendar" id="132" sinceVersion="6" description="Makes the session's draft a calendar, or removes a calendar.">
        <field name="calendar" id="10405" type="CalendarName"/>
        <field name="zone" id="10406" type="ZoneName" description="empty to remove the calendar"/>
        <field name="entries" id="10407" type="uint32" description="number of entries that the draft must have; 0 to remove the calendar"/>
    </sbe:message>
    <sbe:message name="AssignCalendar" id="133" sinceVersion="6" description="Makes an instrument follow a calendar.">
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="calendar" id="10405" type="CalendarName" description="empty for none"/>
    </sbe:message>

    <!-- Funds: bodies of administration commands, and from Deposit on of treasury commands. -->

    <sbe:message name="DefineAsset" id="160" sinceVersion="7" description="Defines an asset that wallets can hold.">
        <field name="asset" id="15" type="Symbol"/>
        <field name="decimals" id="10480" type="uint8" description="0 to 18"/>
    </sbe:message>
    <sbe:message name="DefineFundedInstrument" id="161" sinceVersion="7" description="Like DefineInstrument, for an instrument whose orders need funds.">
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="symbol" id="55" type="Symbol"/>
        <field name="tickSize" id="969" type="Decimal" description="the price of one tick"/>
        <field name="lotSize" id="561" type="Decimal" description="the quantity of one lot"/>
        <field name="baseAsset" id="10481" type="Symbol" description="the asset that is traded"/>
        <field name="quoteAsset" id="10482" type="Symbol" description="the asset of prices and fees"/>
        <field name="makerFee" id="10483" type="FeeRate"/>
        <field name="takerFee" id="10484" type="FeeRate"/>
        <field name="feeCap" id="10485" type="FeeRate" description="the highest rate that anyone pays"/>
    </sbe:message>
    <sbe:message name="SetFees" id="162" sinceVersion="7" description="Sets the fee rates of an instrument, or of an owner in one or all instruments.">
        <field name="instrument" id="48" type="OptionalInstrumentId" description="null for all"/>
        <field name="makerFee" id="10483" type="OptionalFeeRate" description="both rates are null to remove an owner's rates"/>
        <field name="takerFee" id="10484" type="OptionalFeeRate"/>
        <field name="owner" id="10478" type="UserName"/>
        <field name="hasOwner" id="10486" type="Boolean" description="false for the instrument's own rates"/>
    </sbe:message>
    <sbe:message name="Deposit" id="163" sinceVersion="7" description="Credits a wallet.">
        <field name="source" id="10476" type="SourceName"/>
        <field name="number" id="10477" type="TransferNumber"/>
        <field name="owner" id="10478" type="UserName"/>
        <field name="asset" id="15" type="Symbol"/>
        <field name="account" id="1" type="Account"/>
        <field name="amount" id="10479" type="Amount"/>
    </sbe:message>
    <sbe:message name="Withdraw" id="164" sinceVersion="7" description="Holds an amount until SettleWithdrawal.">
        <field name="source" id="10476" type="SourceName"/>
        <field name="number" id="10477" type="TransferNumber"/>
        <field name="owner" id="10478" type="UserName"/>
        <field name="asset" id="15" type="Symbol"/>
        <field name="account" id="1" type="Account"/>
        <field name="amount" id="10479" type="Amount"/>
    </sbe:message>
    <sbe:message name="SettleWithdrawal" id="165" sinceVersion="7" description="Ends a pending withdrawal.">
        <field name="source" id="10476" type="SourceName"/>
        <field name="number" id="10477" type="TransferNumber"/>
        <field name="withdrawal" id="10487" type="TransferNumber" description="of the Withdraw, in the same source"/>
        <field name="paid" id="10488" type="Boolean" description="true debits the wallet; false releases the hold"/>
    </sbe:message>
    <sbe:message name="Transfer" id="166" sinceVersion="7" description="Moves an amount between two wallets.">
        <field name="source" id="10476" type="SourceName"/>
        <field name="number" id="10477" type="TransferNumber"/>
        <field name="owner" id="10478" type="UserName"/>
        <field name="toOwner" id="10489" type="UserName"/>
        <field name="asset" id="15" type="Symbol"/>
        <field name="account" id="1" type="Account"/>
        <field name="toAccount" id="10490" type="Account"/>
        <field name="amount" id="10479" type="Amount"/>
    </sbe:message>

    <!-- The event log, and the protocol between the recorder and its followers (docs/reference/protocol.md). -->

    <sbe:message name="EventRecord" id="70" description="Header of the events of one block, or of one chunk of them on the wire.">
        <field name="index" id="10010" type="LogIndex" description="of the block"/>
        <field name="firstSeq" id="10012" type="SequenceNumber"/>
        <field name="nextSeq" id="10070" type="SequenceNumber" description="first seq of the next record"/>
        <field name="time" id="60" type="TimeNs" description="of the block"/>
        <field name="stateHash" id="10071" type="uint64" description="after the block"/>
        <field name="epoch" id="10006" type="Epoch" description="of the log"/>
        <field name="rows" id="10072" type="uint32" description="number of events in this chunk"/>
        <field name="rowsLeft" id="10073" type="uint32" description="events of the same block in later chunks"/>
        <field name="rowBytes" id="10074" type="uint32" description="of one event"/>
        <field name="terms" id="10075" type="uint32" description="number of instrument rows after the events"/>
        <field name="crc" id="10004" type="Crc32c" description="of the preceding header bytes, then the payload"/>
    </sbe:message>
    <sbe:message name="FollowRequest" id="71" description="Subscribes to a stream. Sent in response to the replay service's Challenge.">
        <field name="correlationId" id="10018" type="CorrelationId"/>
        <field name="fromSeq" id="10076" type="SequenceNumber"/>
        <field name="fromIndex" id="10077" type="uint32" description="index among the events of that seq"/>
        <field name="epoch" id="10006" type="Epoch" description="in which the previous seq was received; 0 if unknown"/>
        <field name="proof" id="10023" type="Sha256" description="HMAC-SHA-256 of the nonce and this message with a zeroed proof"/>
        <field name="content" id="10078" type="FollowContent"/>
        <field name="user" id="553" type="UserName" sinceVersion="1"/>
        <field name="cluster" id="10081" type="ClusterId" sinceVersion="1" description="of the journal followed before; zeros if none"/>
        <field name="time" id="60" type="OptionalTimeNs" sinceVersion="6" description="of the last command received; with the epoch it proves that the position is on this history"/>
    </sbe:message>
    <sbe:message name="FollowPosition" id="72" description="A follower's position, sent at the start of its stream and every second.">
        <field name="nextSeq" id="10070" type="SequenceNumber" description="the next to be sent"/>
        <field name="endSeq" id="10079" type="SequenceNumber" description="the last available"/>
        <field name="time" id="60" type="TimeNs" description="of the sender"/>
        <field name="cluster" id="10081" type="ClusterId" sinceVersion="1" description="of the journal being followed"/>
    </sbe:message>
    <sbe:message name="FollowEnded" id="73" description="Ends the stream on this connection.">
        <field name="correlationId" id="10018" type="CorrelationId"/>
        <field name="seq" id="10005" type="SequenceNumber" description="position at which to resume; 0 if there is none"/>
        <field name="reason" id="10080" type="FollowEnd"/>
    </sbe:message>
    <sbe:message name="EventsRequest" id="74"
                 description="Requests a range of a session's events. Sent in response to the replay service's Challenge.">
        <field name="correlationId" id="10018" type="CorrelationId"/>
        <field name="fromEvent" id="10068" type="EventNumber"/>
        <field name="toEvent" id="10069" type="EventNumber" description="inclusive"/>
        <field name="session" id="10002" type="SessionId"/>
        <field name="epoch" id="10006" type="Epoch" description="log epoch in which the previous event was delivered; 0 if unknown"/>
        <field name="proof" id="10023" type="Sha256" description="as in FollowRequest"/>
        <field name="user" id="553" type="UserName"/>
        <field name="commands" id="10112" type="Boolean" description="also return the session's commands that carry gateway data"/>
    </sbe:message>
    <sbe:message name="SessionEvents" id="75" description="Header of a chunk of event rows, with their event numbers in the session.">
        <field name="firstEvent" id="10082" type="EventNumber" description="of the first row"/>
        <field name="session" id="10002" type="SessionId"/>
        <field name="rows" id="10072" type="uint32" description="number of events in this chunk"/>
        <field name="rowBytes" id="10074" type="uint32" description="of one event"/>
        <field name="crc" id="10004" type="Crc32c" description="of the payload"/>
        <field name="commandBytes" id="10113" type="uint64" description="of the commands after the events"/>
        <field name="epoch" id="10006" type="Epoch" sinceVersion="6" description="log epoch in which the events were emitted"/>
    </sbe:message>
    <sbe:message name="OrdersRequest" id="76"
                 description="Requests a session's live orders. Sent in response to the replay service's Challenge.">
        <field name="correlationId" id="10018" type="CorrelationId"/>
        <field name="lastEvent" id="10083" type="EventNumber" description="the recorder must have the session's events up to this one"/>
        <field name="session" id="10002" type="SessionId"/>
        <field name="epoch" id="10006" type="Epoch" description="log epoch in which that event was delivered; 0 if a crash cannot have rolled it back"/>
        <field name="proof" id="10023" type="Sha256" description="as in FollowRequest"/>
        <field name="user" id="553" type="UserName"/>
    </sbe:message>
    <sbe:message name="SessionOrders" id="77" description="Header of a chunk of live order rows.">
        <field name="lastEvent" id="10083" type="EventNumber" description="the orders are as of this session event"/>
        <field name="session" id="10002" type="SessionId"/>
        <field name="rows" id="10072" type="uint32" description="number of orders in this chunk"/>
        <field name="rowsLeft" id="10073" type="uint32" description="orders in later chunks"/>
        <field name="rowBytes" id="10074" type="uint32" description="of one order"/>
        <field name="crc" id="10004" type="Crc32c" description="of the rows"/>
    </sbe:message>
    <sbe:message name="InstrumentsRequest" id="78"
                 description="Requests the venue's instruments. Sent in response to the replay service's Challenge.">
        <field name="correlationId" id="10018" type="CorrelationId"/>
        <field name="proof" id="10023" type="Sha256" description="as in FollowRequest"/>
        <field name="user" id="553" type="UserName"/>
    </sbe:message>
    <sbe:message name="InstrumentsOptions" id="181" sinceVersion="8" description="May follow an InstrumentsRequest.">
        <field name="minimums" id="10621" type="Boolean" description="asks for rows with successors and order minimums"/>
    </sbe:message>
    <sbe:message name="Instruments" id="79" description="Header of a chunk of instrument rows.">
        <field name="rows" id="10072" type="uint32" description="number of instruments in this chunk"/>
        <field name="rowsLeft" id="10073" type="uint32" description="instruments in later chunks"/>
        <field name="rowBytes" id="10074" type="uint32" description="of one instrument"/>
        <field name="crc" id="10004" type="Crc32c" description="of the rows"/>
    </sbe:message>
    <sbe:message name="NamedSessionsRequest" id="113" sinceVersion="6"
                 description="Requests the user's named sessions. Sent in response to the replay service's Challenge.">
        <field name="correlationId" id="10018" type="CorrelationId"/>
        <field name="proof" id="10023" type="Sha256" description="as in FollowRequest"/>
        <field name="user" id="553" type="UserName"/>
    </sbe:message>
    <sbe:message name="NamedSessions" id="114" sinceVersion="6" description="Header of a chunk of named session rows.">
        <field name="rows" id="10072" type="uint32" description="number of sessions in this chunk"/>
        <field name="rowsLeft" id="10073" type="uint32" description="sessions in later chunks"/>
        <field name="rowBytes" id="10074" type="uint32" description="of one session"/>
        <field name="crc" id="10004" type="Crc32c" description="of the rows"/>
    </sbe:message>
    <sbe:message name="FixSessionsRequest" id="150" sinceVersion="6"
                 description="Requests the FIX sessions that the user may log on to. Sent in response to the replay service's Challenge.">
        <field name="correlationId" id="10018" type="CorrelationId"/>
        <field name="proof" id="10023" type="Sha256" description="as in FollowRequest"/>
        <field name="user" id="553" type="UserName"/>
    </sbe:message>
    <sbe:message name="GatewaySessionsRequest" id="195" sinceVersion="8"
                 description="Requests some of the FIX and HTTP sessions that the user may log on to.">
        <field name="correlationId" id="10018" type="CorrelationId"/>
        <field name="proof" id="10023" type="Sha256" description="as in FollowRequest"/>
        <field name="user" id="553" type="UserName"/>
        <field name="crc" id="10004" type="Crc32c" description="of the rows that the client has"/>
        <field name="awaitsChange" id="10680" type="Boolean" description="hold the response briefly if its rows have that checksum"/>
        <data name="prefixes" id="10681" type="varDataEncoding" description="of the sessions' keys, separated by line feeds; a key is name, NUL, owner, NUL"/>
    </sbe:message>
    <sbe:message name="ServicesRequest" id="207" sinceVersion="8"
                 description="Requests the services that the user may see from the replay service, which sends FundsChunks.">
        <field name="correlationId" id="10018" type="CorrelationId"/>
        <field name="proof" id="10023" type="Sha256" description="as in FollowRequest"/>
        <field name="user" id="553" type="UserName"/>
    </sbe:message>
    <sbe:message name="CheckpointRequest" id="115" sinceVersion="6"
                 description="Requests a session's checkpoint. Sent in response to the replay service's Challenge.">
        <field name="correlationId" id="10018" type="CorrelationId"/>
        <field name="lastEvent" id="10083" type="EventNumber" description="the newest checkpoint at or before this event is wanted"/>
        <field name="session" id="10002" type="SessionId"/>
        <field name="proof" id="10023" type="Sha256" description="as in FollowRequest"/>
        <field name="user" id="553" type="UserName"/>
    </sbe:message>
    <sbe:message name="SessionCheckpoint" id="116" sinceVersion="6" description="Header of a chunk of a session's checkpoint.">
        <field name="lastEvent" id="10083" type="EventNumber" description="the checkpoint is as of this session event"/>
        <field name="bytesLeft" id="10139" type="uint64" description="in later chunks"/>
        <field name="session" id="10002" type="SessionId"/>
        <field name="crc" id="10004" type="Crc32c" description="of the payload"/>
    </sbe:message>
    <sbe:message name="FundsRequest" id="167" sinceVersion="7"
                 description="Requests assets, fees and balances. Sent in response to the replay service's Challenge.">
        <field name="correlationId" id="10018" type="CorrelationId"/>
        <field name="session" id="10002" type="SessionId" description="unless 0, asks for the funds of this session's owner"/>
        <field name="proof" id="10023" type="Sha256" description="as in FollowRequest"/>
        <field name="user" id="553" type="UserName"/>
        <field name="onBehalfOf" id="115" type="UserName" description="with session 0: this user instead of the requester"/>
        <field name="tenant" id="10120" type="SessionName" description="with session 0: that user's tenant with this label"/>
        <field name="allOwners" id="10495" type="Boolean" description="asks for everyone's funds, if the user's roles allow it"/>
    </sbe:message>
    <sbe:message name="StatementRequest" id="190" sinceVersion="8"
                 description="Requests an owner's postings, newest first. The response comes in FundsChunk messages.">
        <field name="correlationId" id="10018" type="CorrelationId"/>
        <field name="fromSeq" id="10076" type="SequenceNumber" description="of the newest event to include; 0 for no limit"/>
        <field name="fromIndex" id="10077" type="uint32" description="index among the events of that seq"/>
        <field name="entriesMax" id="10660" type="uint32" description="a page may be shorter without being the last"/>
        <field name="proof" id="10023" type="Sha256" description="as in FollowRequest"/>
        <field name="user" id="553" type="UserName"/>
        <field name="onBehalfOf" id="115" type="UserName" description="this user instead of the requester"/>
        <field name="tenant" id="10120" type="SessionName" description="that user's tenant with this label"/>
    </sbe:message>
    <sbe:message name="RepliesRequest" id="157" sinceVersion="8"
                 description="Requests the first reply to each of some requests. The response is Reply frames in FundsChunk messages.">
        <field name="correlationId" id="10018" type="CorrelationId"/>
        <field name="proof" id="10023" type="Sha256" description="as in FollowRequest"/>
        <field name="user" id="553" type="UserName"/>
        <data name="requests" id="10760" type="varDataEncoding" description="at most 64, each a seq (uint64) and the session that sent it (uint32)"/>
    </sbe:message>
    <sbe:message name="FundsChunk" id="168" sinceVersion="7" description="Header of a chunk of the response to a FundsRequest.">
        <field name="bytesLeft" id="10139" type="uint64" description="in later chunks"/>
        <field name="crc" id="10004" type="Crc32c" description="of the payload"/>
    </sbe:message>

    <!-- Market data (docs/reference/protocol.md) is public: no message contains a session, an account, a user or a
         client order id. 80 packets, 82 recovery requests and responses, 90 feed messages. Every feed message begins
         with the seq and time of the command that caused it, the index of the event within that command, and the
         instrument. -->

    <sbe:message name="MarketPacket" id="80" description="Header of consecutively numbered feed messages. An empty packet is a heartbeat.">
        <field name="feed" id="10091" type="FeedId"/>
        <field name="firstNumber" id="10092" type="MarketNumber" description="of the first message, or in a heartbeat of the next one"/>
        <field name="instruments" id="10093" type="uint32" description="number listed before the first message"/>
        <field name="count" id="10014" type="uint16" description="number of messages"/>
        <field name="bodyLength" id="9" type="uint16" description="of all messages together"/>
    </sbe:message>
    <sbe:message name="SnapshotPacket" id="81" description="Header of one piece of an instrument's snapshot: feed messages that build it from scratch.">
        <field name="feed" id="10091" type="FeedId"/>
        <field name="nextNumber" id="10094" type="MarketNumber" description="first message number not reflected in the snapshot"/>
        <field name="instruments" id="10093" type="uint32" description="number listed as of the snapshot"/>
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="piece" id="10095" type="uint32" description="from 0"/>
        <field name="pieces" id="10096" type="uint32"/>
        <field name="count" id="10014" type="uint16" description="number of messages"/>
        <field name="bodyLength" id="9" type="uint16" description="of all messages together"/>
    </sbe:message>
    <sbe:message name="MarketRequest" id="82" description="A receiver's request for a retransmission or a snapshot.">
        <field name="correlationId" id="10018" type="CorrelationId"/>
        <field name="fromNumber" id="10097" type="MarketNumber"/>
        <field name="count" id="10098" type="uint32" description="number of messages"/>
        <field name="instrument" id="48" type="OptionalInstrumentId" description="of a snapshot; null for all"/>
        <field name="responseStream" id="10019" type="int32"/>
        <field name="protocolVersion" id="10020" type="uint16"/>
        <field name="kind" id="10099" type="MarketRequestKind"/>
        <data name="responseChannel" id="10021" type="varStringEncoding"/>
    </sbe:message>
    <sbe:message name="MarketRequestEnded" id="83" description="Ends the response to a MarketRequest.">
        <field name="correlationId" id="10018" type="CorrelationId"/>
        <field name="number" id="10092" type="MarketNumber" description="the first that was not sent"/>
        <field name="reason" id="10100" type="MarketRequestEnd"/>
    </sbe:message>
    <sbe:message name="FeedLag" id="84" sinceVersion="8" description="Follows the header of a live heartbeat, in the same Aeron message.">
        <field name="lag" id="10700" type="DurationNs" description="the messages before the heartbeat reflect all commands that were committed this long ago"/>
        <field name="uptime" id="10701" type="DurationNs" description="the publisher's monotonic clock; only differences have a meaning"/>
    </sbe:message>
    <sbe:message name="InstrumentListed" id="90" description="A new instrument with an empty book.">
        <field name="seq" id="10005" type="SequenceNumber"/>
        <field name="time" id="60" type="TimeNs"/>
        <field name="index" id="10007" type="uint32"/>
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="flags" id="10090" type="MarketFlags"/>
        <field name="symbol" id="55" type="Symbol"/>
        <field name="tickSize" id="969" type="Decimal" description="the price of one tick"/>
        <field name="lotSize" id="561" type="Decimal" description="the quantity of one lot"/>
    </sbe:message>
    <sbe:message name="OrderAdded" id="91" description="Level 3: an order joins the back of the queue at its price.">
        <field name="seq" id="10005" type="SequenceNumber"/>
        <field name="time" id="60" type="TimeNs"/>
        <field name="index" id="10007" type="uint32"/>
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="flags" id="10090" type="MarketFlags"/>
        <field name="orderId" id="37" type="OrderId"/>
        <field name="price" id="44" type="PriceTicks"/>
        <field name="shownQty" id="1138" type="QuantityLots" description=""/>
        <field name="side" id="54" type="Side"/>
    </sbe:message>
    <sbe:message name="OrderExecuted" id="92" description="Level 3: a resting order has traded.">
        <field name="seq" id="10005" type="SequenceNumber"/>
        <field name="time" id="60" type="TimeNs"/>
        <field name="index" id="10007" type="uint32"/>
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="flags" id="10090" type="MarketFlags"/>
        <field name="orderId" id="37" type="OrderId"/>
        <field name="tradeId" id="1003" type="TradeId"/>
        <field name="lastQty" id="32" type="QuantityLots"/>
        <field name="shownQty" id="1138" type="QuantityLots" description="remaining displayed quantity; at 0 the order leaves the book"/>
    </sbe:message>
    <sbe:message name="OrderReduced" id="93" description="Level 3: an order's displayed quantity decreases; it keeps its priority.">
        <field name="seq" id="10005" type="SequenceNumber"/>
        <field name="time" id="60" type="TimeNs"/>
        <field name="index" id="10007" type="uint32"/>
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="flags" id="10090" type="MarketFlags"/>
        <field name="orderId" id="37" type="OrderId"/>
        <field name="shownQty" id="1138" type="QuantityLots" description="the new displayed quantity"/>
    </sbe:message>
    <sbe:message name="OrderReplaced" id="94" description="Level 3: an order was amended. If its price changes or it loses priority, it moves to the back of the queue.">
        <field name="seq" id="10005" type="SequenceNumber"/>
        <field name="time" id="60" type="TimeNs"/>
        <field name="index" id="10007" type="uint32"/>
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="flags" id="10090" type="MarketFlags"/>
        <field name="orderId" id="37" type="OrderId"/>
        <field name="price" id="44" type="PriceTicks"/>
        <field name="shownQty" id="1138" type="QuantityLots" description="the new displayed quantity"/>
        <field name="priorityKept" id="10032" type="Boolean"/>
    </sbe:message>
    <sbe:message name="OrderRefreshed" id="95" description="Level 3: an iceberg displays its next slice, at the back of the queue or, after an auction, in place.">
        <field name="seq" id="10005" type="SequenceNumber"/>
        <field name="time" id="60" type="TimeNs"/>
        <field name="index" id="10007" type="uint32"/>
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="flags" id="10090" type="MarketFlags"/>
        <field name="orderId" id="37" type="OrderId"/>
        <field name="price" id="44" type="PriceTicks"/>
        <field name="shownQty" id="1138" type="QuantityLots" description="the new displayed quantity"/>
        <field name="side" id="54" type="Side"/>
        <field name="priorityKept" id="10032" type="Boolean"/>
    </sbe:message>
    <sbe:message name="OrderDeleted" id="96" description="Level 3: an order leaves the book.">
        <field name="seq" id="10005" type="SequenceNumber"/>
        <field name="time" id="60" type="TimeNs"/>
        <field name="index" id="10007" type="uint32"/>
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="flags" id="10090" type="MarketFlags"/>
        <field name="orderId" id="37" type="OrderId"/>
    </sbe:message>
    <sbe:message name="LevelChanged" id="97" description="Level 2: the displayed totals at a price after the command. With 0 orders the level is removed.">
        <field name="seq" id="10005" type="SequenceNumber"/>
        <field name="time" id="60" type="TimeNs"/>
        <field name="index" id="10007" type="uint32"/>
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="flags" id="10090" type="MarketFlags"/>
        <field name="price" id="44" type="PriceTicks"/>
        <field name="quantity" id="53" type="QuantityLots"/>
        <field name="orders" id="346" type="uint32"/>
        <field name="side" id="54" type="Side"/>
    </sbe:message>
    <sbe:message name="Traded" id="98" description="Two orders have traded.">
        <field name="seq" id="10005" type="SequenceNumber"/>
        <field name="time" id="60" type="TimeNs"/>
        <field name="index" id="10007" type="uint32"/>
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="flags" id="10090" type="MarketFlags"/>
        <field name="tradeId" id="1003" type="TradeId"/>
        <field name="price" id="31" type="PriceTicks"/>
        <field name="quantity" id="32" type="QuantityLots"/>
        <field name="aggressor" id="2446" type="OptionalSide" description="side of the incoming order; Both in an auction"/>
    </sbe:message>
    <sbe:message name="TradeBroken" id="99" description="A trade was voided; the books are unchanged.">
        <field name="seq" id="10005" type="SequenceNumber"/>
        <field name="time" id="60" type="TimeNs"/>
        <field name="index" id="10007" type="uint32"/>
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="flags" id="10090" type="MarketFlags"/>
        <field name="tradeId" id="1003" type="TradeId"/>
        <field name="price" id="31" type="PriceTicks"/>
        <field name="quantity" id="32" type="QuantityLots"/>
    </sbe:message>
    <sbe:message name="MarketPhase" id="100" description="The instrument has entered this phase.">
        <field name="seq" id="10005" type="SequenceNumber"/>
        <field name="time" id="60" type="TimeNs"/>
        <field name="index" id="10007" type="uint32"/>
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="flags" id="10090" type="MarketFlags"/>
        <field name="phase" id="625" type="TradingPhase"/>
    </sbe:message>
    <sbe:message name="AuctionResult" id="101" description="A crossed book was uncrossed; the trades follow.">
        <field name="seq" id="10005" type="SequenceNumber"/>
        <field name="time" id="60" type="TimeNs"/>
        <field name="index" id="10007" type="uint32"/>
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="flags" id="10090" type="MarketFlags"/>
        <field name="price" id="31" type="PriceTicks"/>
        <field name="volume" id="10101" type="QuantityLots"/>
    </sbe:message>
    <sbe:message name="Indicative" id="102" description="Indicative auction result at the end of this block; the price is null if nothing would trade.">
        <field name="seq" id="10005" type="SequenceNumber"/>
        <field name="time" id="60" type="TimeNs"/>
        <field name="index" id="10007" type="uint32"/>
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="flags" id="10090" type="MarketFlags"/>
        <field name="price" id="44" type="OptionalPriceTicks"/>
        <field name="volume" id="10101" type="QuantityLots"/>
        <field name="surplus" id="10102" type="QuantityLots" description="positive on the buy side, negative on the sell side"/>
    </sbe:message>
    <sbe:message name="Statistics" id="103" description="Trading statistics of the day so far.">
        <field name="seq" id="10005" type="SequenceNumber"/>
        <field name="time" id="60" type="TimeNs"/>
        <field name="index" id="10007" type="uint32"/>
        <field name="instrument" id="48" type="InstrumentId"/>
        <field name="flags" id="10090" type="MarketFlags"/>
        <field name="open" id="1025" type="OptionalPriceTicks"/>
        <field name="high" id="332" type="OptionalPriceTicks"/>
        <field name="low" id="333" type="OptionalPriceTicks"/>
        <field name="last" id="31" type="OptionalPriceTicks"/>
        <field name="volume" id="387" type="QuantityLots"/>
        <field name="trades" id="2490" type="uint64"/>
    </sbe:message>

    <!-- Between the members of a cluster, inside TLS. The connection identifies sender and receiver. -->

    <sbe:message name="RaftMessage" id="120" description="A message of Raft. An Append may be followed by one block, as a segment stores it.">
        <field name="cluster" id="10081" type="ClusterId"/>
        <field name="term" id="10011" type="uint64"/>
        <field name="index" id="10010" type="LogIndex"/>
        <field name="logTerm" id="10124" type="uint64" description="term of the block at index"/>
        <field name="commit" id="10125" type="LogIndex"/>
        <field name="commitTerm" id="10126" type="uint64" description="term of the block at commit"/>
        <field name="rejectHint" id="10127" type="LogIndex" description="the last block that may match"/>
        <field name="time" id="60" type="OptionalTimeNs" description="the log's time at the sender, if it knows it"/>
        <field name="membershipTerm" id="10140" type="uint64" description="of the sender's membership"/>
        <field name="membershipNumber" id="10141" type="uint32" description="of that membership; 0 if it knows none"/>
        <field name="bodyLength" id="9" type="LengthBytes" description="of the block"/>
        <field name="kind" id="10128" type="RaftKind"/>
        <field name="reject" id="10129" type="Boolean"/>
    </sbe:message>
    <sbe:message name="MemberStatus" id="121" description="A member's periodic report of its progress and its state hash.">
        <field name="cluster" id="10081" type="ClusterId"/>
        <field name="term" id="10011" type="uint64"/>
        <field name="leader" id="10130" type="MemberId"/>
        <field name="index" id="10010" type="LogIndex" description="of the last block in its log"/>
        <field name="commit" id="10125" type="LogIndex"/>
        <field name="checkpointed" id="10131" type="LogIndex" description="of the last block in its segments"/>
        <field name="seq" id="10005" type="SequenceNumber" description="of the last frame of the last block that it has executed"/>
        <field name="stateHash" id="10071" type="uint64" description="after that frame"/>
        <field name="settingsDigest" id="10133" type="uint64" description="of the settings that must be equal on all members"/>
        <field name="membershipTerm" id="10140" type="uint64" description="of the membership on its disk"/>
        <field name="membershipNumber" id="10141" type="uint32" description="of that membership; 0 if it knows none"/>
        <field name="logicVersionMax" id="10142" type="uint32" description="the highest that it supports"/>
        <field name="voters" id="10143" type="MemberSet"/>
        <field name="learners" id="10144" type="MemberSet"/>
        <field name="participants" id="10132" type="MemberSet" description="the members that it knows to have taken part"/>
        <field name="connected" id="10145" type="MemberSet" description="the members whose reports it receives"/>
        <field name="lastMember" id="10146" type="uint16" description="the highest id that a member has had"/>
        <field name="role" id="10134" type="MemberRole"/>
        <field name="healthy" id="10135" type="Boolean" description="false while it is stopping or its disk is full or stalled"/>
        <field name="wallTime" id="10411" type="TimeNs" sinceVersion="7" description="by its own wall clock"/>
        <field name="durableTerm" id="10412" type="uint64" sinceVersion="7" description="the term on its disk"/>
        <field name="logTerm" id="10124" type="uint64" sinceVersion="7" description="term of the block at index"/>
        <field name="commitTerm" id="10126" type="uint64" sinceVersion="7" description="term of the block at commit"/>
        <field name="commitHash" id="10413" type="uint64" sinceVersion="7" description="the first bytes of that block's hash"/>
        <field name="lostTerm" id="10414" type="uint64" sinceVersion="7" description="the highest term that the block at lostIndex can have"/>
        <field name="lostIndex" id="10415" type="LogIndex" sinceVersion="7" description="the last block that it may have acknowledged but cannot read; 0 for none"/>
        <field name="lostDurableIndex" id="10419" type="LogIndex" sinceVersion="7" description="the last such block that no torn write explains"/>
        <field name="forked" id="10416" type="MemberSet" sinceVersion="7" description="the members whose committed blocks differ from its own"/>
        <field name="strandedHosts" id="10417" type="uint16" sinceVersion="7" description="number of hosts whose clients reach it, but not the leader"/>
        <field name="impaired" id="10418" type="Boolean" sinceVersion="7" description="true while it does not do its job, or has recently failed as the leader"/>
        <field name="intakeLimit" id="10711" type="uint32" sinceVersion="8" description="commands per second that its recorder and publisher can take; 0 unless they are behind"/>
    </sbe:message>
</sbe:messageSchema>
