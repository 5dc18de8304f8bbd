package seriatim.client;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import seriatim.messages.CancelReason;
import seriatim.messages.Liquidity;
import seriatim.messages.MassCancelResponse;
import seriatim.messages.MissedReason;
import seriatim.messages.OrdType;
import seriatim.messages.OutcomeKind;
import seriatim.messages.RejectReason;
import seriatim.messages.SelfTradePrevention;
import seriatim.messages.SessionEnd;
import seriatim.messages.Side;
import seriatim.messages.TimeInForce;
import seriatim.messages.TradingPhase;

/**
 * An event of a session. A field that does not apply to its kind is 0, false or null.
 *
 * <p>An event of an {@link EventBuffer} is a view, which changes with the buffer; {@link #copy} keeps it. All others
 * are immutable. Reading a field allocates nothing, except {@link #fee}.
 */
public final class Event {
    /** The price of an order that has none. */
    public static final long NO_PRICE = Native.constant("NO_PRICE");

    static final int BYTES = (int) Native.constant("event");
    static final byte POST_ONLY = (byte) Native.constant("POST_ONLY");

    private static final int LAST = (int) Native.constant("LAST");
    private static final int REPEATED = (int) Native.constant("REPEATED");
    private static final int SEQ = Native.offset("event.seq", 8);
    private static final int TIME_NS = Native.offset("event.time_ns", 8);
    private static final int NUMBER = Native.offset("event.number", 8);
    private static final int ORDER_ID = Native.offset("event.order_id", 8);
    private static final int CL_ORD_ID = Native.offset("event.cl_ord_id", 8);
    private static final int ORIG_CL_ORD_ID = Native.offset("event.orig_cl_ord_id", 8);
    private static final int PRICE = Native.offset("event.price", 8);
    private static final int QUANTITY = Native.offset("event.quantity", 8);
    private static final int LEAVES = Native.offset("event.leaves", 8);
    private static final int CONTRA_ORDER_ID = Native.offset("event.contra_order_id", 8);
    private static final int CONTRA_CL_ORD_ID = Native.offset("event.contra_cl_ord_id", 8);
    private static final int CONTRA_LEAVES = Native.offset("event.contra_leaves", 8);
    private static final int CONTRA_SESSION = Native.offset("event.contra_session", 4);
    private static final int SESSION = Native.offset("event.session", 4);
    private static final int INDEX = Native.offset("event.index", 4);
    private static final int INSTRUMENT = Native.offset("event.instrument", 4);
    private static final int ACCOUNT = Native.offset("event.account", 4);
    private static final int TEMPLATE = Native.offset("event.template", 2);
    private static final int KIND = Native.offset("event.kind", 1);
    private static final int SIDE = Native.offset("event.side", 1);
    private static final int ORD_TYPE = Native.offset("event.ord_type", 1);
    private static final int TIME_IN_FORCE = Native.offset("event.time_in_force", 1);
    private static final int REASON = Native.offset("event.reason", 1);
    private static final int LIQUIDITY = Native.offset("event.liquidity", 1);
    private static final int PRIORITY_KEPT = Native.offset("event.priority_kept", 1);
    private static final int FLAGS = Native.offset("event.flags", 1);
    private static final int OUTCOME = Native.offset("event.outcome", 1);

    private final ByteBuffer rows;
    private int start;

    Event(ByteBuffer rows, int index) {
        this.rows = rows;
        start = index * BYTES;
    }

    static List<Event> listOf(byte[] rows) {
        ByteBuffer buffer = Wire.wrap(rows);
        List<Event> events = new ArrayList<>(rows.length / BYTES);
        for (int index = 0; index < rows.length / BYTES; index++) {
            events.add(new Event(buffer, index));
        }
        return Collections.unmodifiableList(events);
    }

    Event moveTo(int index) {
        start = index * BYTES;
        return this;
    }

    /** Returns the event's kind. */
    public EventKind kind() {
        return EventKind.of(code(KIND));
    }

    /** Returns the position in the log of the command that has caused the event. */
    public long seq() {
        return rows.getLong(start + SEQ);
    }

    /** Returns the timestamp of that command. */
    public long timeNs() {
        return rows.getLong(start + TIME_NS);
    }

    /** Returns the number of the session's own command, or 0 if another has caused the event. */
    public long number() {
        return rows.getLong(start + NUMBER);
    }

    /** Returns the index among the events of its command, from 0. */
    public int index() {
        return rows.getInt(start + INDEX);
    }

    /** Returns true for its command's last event for this session. */
    public boolean isLast() {
        return (code(FLAGS) & LAST) != 0;
    }

    /** Returns true for the response to a resent command. */
    public boolean isRepeated() {
        return (code(FLAGS) & REPEATED) != 0;
    }

    /** Returns the session that owns the event. It is another one in a drop copy. */
    public int session() {
        return rows.getInt(start + SESSION);
    }

    /** Returns the instrument's id. */
    public int instrument() {
        return rows.getInt(start + INSTRUMENT);
    }

    /** Returns the venue's id of the order. */
    public long orderId() {
        return rows.getLong(start + ORDER_ID);
    }

    /** Returns the client order id. */
    public long clOrdId() {
        return rows.getLong(start + CL_ORD_ID);
    }

    /** Returns the previous client order id of a replace. */
    public long origClOrdId() {
        return kind() == EventKind.REPLACED ? rows.getLong(start + ORIG_CL_ORD_ID) : 0;
    }

    /** Returns the trade id of a fill or a bust. */
    public long tradeId() {
        return isTrade() ? rows.getLong(start + ORIG_CL_ORD_ID) : 0;
    }

    /** Returns the price, or {@link #NO_PRICE} for an order without one. */
    public long price() {
        return rows.getLong(start + PRICE);
    }

    /** Returns the lots ordered, traded, displayed, reduced or cancelled. */
    public long quantity() {
        return rows.getLong(start + QUANTITY);
    }

    /** Returns the lots that remain open. */
    public long leaves() {
        return rows.getLong(start + LEAVES);
    }

    /** Returns the side of an accepted order, a fill or a bust. */
    public Side side() {
        return code(SIDE) != 0 ? Side.get(code(SIDE)) : null;
    }

    /** Returns the account of an accepted order, or the target of an administrative command. */
    public int account() {
        return isTrade() ? 0 : rows.getInt(start + ACCOUNT);
    }

    /** Returns the type of an accepted order. */
    public OrdType ordType() {
        return isAccepted() ? OrdType.get(code(ORD_TYPE)) : null;
    }

    /** Returns the time in force of an accepted order. */
    public TimeInForce timeInForce() {
        return isAccepted() ? TimeInForce.get(code(TIME_IN_FORCE)) : null;
    }

    /** Returns the stop price of an accepted order. */
    public long stopPrice() {
        return kind() == EventKind.ACCEPTED_EXTENDED ? rows.getLong(start + CONTRA_ORDER_ID) : 0;
    }

    /** Returns the slice size of an accepted iceberg. */
    public long displayQuantity() {
        return kind() == EventKind.ACCEPTED_EXTENDED ? rows.getLong(start + CONTRA_LEAVES) : 0;
    }

    /** Returns the minimum quantity of an accepted order. */
    public long minimumQuantity() {
        return kind() == EventKind.ACCEPTED_EXTENDED ? rows.getLong(start + CONTRA_CL_ORD_ID) : 0;
    }

    /** Returns the expire time of an accepted order. */
    public long expireTimeNs() {
        return kind() == EventKind.ACCEPTED_EXTENDED ? rows.getLong(start + ORIG_CL_ORD_ID) : 0;
    }

    /** Returns true if an accepted order is post-only. */
    public boolean isPostOnly() {
        return kind() == EventKind.ACCEPTED_EXTENDED && (rows.getShort(start + TEMPLATE) & POST_ONLY) != 0;
    }

    /** Returns the self-trade prevention of an order with extended attributes. */
    public SelfTradePrevention selfTradePrevention() {
        return kind() == EventKind.ACCEPTED_EXTENDED ? SelfTradePrevention.get(code(REASON)) : null;
    }

    /** Returns the self-trade group of an accepted order. */
    public int selfTradeGroup() {
        return kind() == EventKind.ACCEPTED_EXTENDED ? rows.getInt(start + CONTRA_SESSION) : 0;
    }

    /** Returns whether a fill has added or removed liquidity. */
    public Liquidity liquidity() {
        return kind() == EventKind.FILLED ? Liquidity.get(code(LIQUIDITY)) : null;
    }

    /** Returns true if a replaced order has kept its queue position. */
    public boolean isPriorityKept() {
        return code(PRIORITY_KEPT) != 0;
    }

    /** Returns the template id of a rejected or administrative command. */
    public int templateId() {
        return isTrade() || kind() == EventKind.ACCEPTED_EXTENDED ? 0 : rows.getChar(start + TEMPLATE);
    }

    /** Returns the result that an outcome reports. */
    public OutcomeKind outcome() {
        return kind() == EventKind.OUTCOME ? OutcomeKind.get(code(OUTCOME)) : null;
    }

    /** Returns the reason of a reject, or of an outcome that reports one. */
    public RejectReason rejectReason() {
        boolean isRejected = kind() == EventKind.REJECTED || outcome() == OutcomeKind.Rejected;
        return isRejected ? RejectReason.get(code(REASON)) : null;
    }

    /** Returns the reason of a cancel or a reduction. */
    public CancelReason cancelReason() {
        boolean isCancelled = kind() == EventKind.CANCELLED || kind() == EventKind.REDUCED;
        return isCancelled ? CancelReason.get(code(REASON)) : null;
    }

    /** Returns the result of a mass cancel. */
    public MassCancelResponse massCancelResponse() {
        return kind() == EventKind.MASS_CANCELLED ? MassCancelResponse.get(code(REASON)) : null;
    }

    /** Returns the new phase of a phase change. */
    public TradingPhase phase() {
        return kind() == EventKind.PHASE_CHANGED ? TradingPhase.get(code(REASON)) : null;
    }

    /** Returns the reason for which the logon has ended. */
    public SessionEnd sessionEnd() {
        return kind() == EventKind.SESSION_CLOSED ? SessionEnd.get(code(REASON)) : null;
    }

    /** Returns the reason for which events cannot be recovered. */
    public MissedReason missedReason() {
        return kind() == EventKind.EVENTS_MISSED ? MissedReason.get(code(REASON)) : null;
    }

    /** Returns the fee of a funded fill, or the one that a bust reverses: in the quote asset, negative for a rebate. */
    public BigDecimal fee() {
        byte[] text = isTrade() ? fee(bytes()) : null;
        return text == null ? null : new BigDecimal(new String(text, US_ASCII));
    }

    /** Returns an immutable copy. */
    public Event copy() {
        return new Event(Wire.wrap(bytes()), 0);
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Event event && Arrays.equals(bytes(), event.bytes());
    }

    @Override
    public int hashCode() {
        return Arrays.hashCode(bytes());
    }

    @Override
    public String toString() {
        String text = kind() + "[seq=" + seq() + ", number=" + number();
        text += ", clOrdId=" + Long.toUnsignedString(clOrdId());
        if (rejectReason() != null) {
            return text + ", reason=" + rejectReason() + "]";
        }
        return text + ", quantity=" + quantity() + (price() == NO_PRICE ? "" : ", price=" + price()) + "]";
    }

    private boolean isTrade() {
        return kind() == EventKind.FILLED || kind() == EventKind.TRADE_BUSTED;
    }

    private boolean isAccepted() {
        return kind() == EventKind.ACCEPTED || kind() == EventKind.ACCEPTED_EXTENDED;
    }

    /** Reads an unsigned byte, as the type that SBE's enums take. */
    private short code(int offset) {
        return (short) Byte.toUnsignedInt(rows.get(start + offset));
    }

    private byte[] bytes() {
        byte[] bytes = new byte[BYTES];
        rows.get(start, bytes);
        return bytes;
    }

    private static native byte[] fee(byte[] row);
}
