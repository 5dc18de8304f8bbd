package seriatim.client;

import java.nio.ByteBuffer;
import seriatim.messages.Side;
import seriatim.messages.TradingPhase;

/**
 * One message of the market data feed. A field that does not apply to its kind is 0, false or null. An update of an
 * {@link UpdateBuffer} is a view, which changes with the buffer; {@link #copy} keeps it.
 */
public final class Update {
    static final int BYTES = (int) Native.constant("update");

    private static final int END_OF_EVENT = (int) Native.constant("END_OF_EVENT");
    private static final int AUCTION = (int) Native.constant("AUCTION");
    private static final int RETIRED = (int) Native.constant("RETIRED");
    private static final int NUMBER = Native.offset("update.number", 8);
    private static final int SEQ = Native.offset("update.seq", 8);
    private static final int TIME_NS = Native.offset("update.time_ns", 8);
    private static final int ORDER_ID = Native.offset("update.order_id", 8);
    private static final int TRADE_ID = Native.offset("update.trade_id", 8);
    private static final int PRICE = Native.offset("update.price", 8);
    private static final int QUANTITY = Native.offset("update.quantity", 8);
    private static final int LEFT = Native.offset("update.left", 8);
    private static final int INDEX = Native.offset("update.index", 4);
    private static final int INSTRUMENT = Native.offset("update.instrument", 4);
    private static final int ORDERS = Native.offset("update.orders", 4);
    private static final int KIND = Native.offset("update.kind", 1);
    private static final int SIDE = Native.offset("update.side", 1);
    private static final int FLAGS = Native.offset("update.flags", 1);
    private static final int STATE = Native.offset("update.state", 1);

    private final ByteBuffer rows;
    private int start;

    Update(ByteBuffer rows, int index) {
        this.rows = rows;
        start = index * BYTES;
    }

    Update moveTo(int index) {
        start = index * BYTES;
        return this;
    }

    /** Returns the update's kind. */
    public UpdateKind kind() {
        return UpdateKind.of(code(KIND));
    }

    /** Returns its number in the feed; for a snapshot, the first one that it does not reflect. */
    public long number() {
        return rows.getLong(start + NUMBER);
    }

    /** Returns the seq of the command that has caused it. */
    public long seq() {
        return rows.getLong(start + SEQ);
    }

    /** Returns the timestamp of that command. */
    public long timeNs() {
        return rows.getLong(start + TIME_NS);
    }

    /** Returns the index of its event within that command. */
    public int index() {
        return rows.getInt(start + INDEX);
    }

    /** Returns true for its command's last update. The books are consistent after it. */
    public boolean isEndOfEvent() {
        return (code(FLAGS) & END_OF_EVENT) != 0;
    }

    /** Returns the instrument's id. */
    public int instrument() {
        return rows.getInt(start + INSTRUMENT);
    }

    /** Returns the venue's id of the order. */
    public long orderId() {
        return rows.getLong(start + ORDER_ID);
    }

    /** Returns the trade's id. */
    public long tradeId() {
        return rows.getLong(start + TRADE_ID);
    }

    /** Returns the price, or {@link Event#NO_PRICE}. */
    public long price() {
        return rows.getLong(start + PRICE);
    }

    /** Returns the traded, displayed or level quantity; for statistics, the volume. */
    public long quantity() {
        return rows.getLong(start + QUANTITY);
    }

    /** Returns the remaining displayed quantity of an executed order; for an indication, the surplus. */
    public long left() {
        return rows.getLong(start + LEFT);
    }

    /** Returns the number of orders on a level. */
    public int orders() {
        return rows.getInt(start + ORDERS);
    }

    /** Returns the side; for a trade, the aggressor's. */
    public Side side() {
        return code(SIDE) != 0 ? Side.get(code(SIDE)) : null;
    }

    /** Returns true for a trade in an auction. */
    public boolean isAuction() {
        return (code(FLAGS) & AUCTION) != 0;
    }

    /** Returns the new phase of a phase change. */
    public TradingPhase phase() {
        return kind() == UpdateKind.MARKET_PHASE ? TradingPhase.get(code(STATE)) : null;
    }

    /** Returns true for the phase change of an instrument that was delisted, or continues under another id. */
    public boolean isRetired() {
        return (code(FLAGS) & RETIRED) != 0;
    }

    /** Returns true if a replaced or refreshed order has kept its queue position. */
    public boolean isPriorityKept() {
        return kind() != UpdateKind.MARKET_PHASE && code(STATE) != 0;
    }

    /** Returns an immutable copy. */
    public Update copy() {
        byte[] bytes = new byte[BYTES];
        rows.get(start, bytes);
        return new Update(Wire.wrap(bytes), 0);
    }

    @Override
    public String toString() {
        String text = kind() + "[number=" + number() + ", instrument=" + instrument() + ", quantity=" + quantity();
        return text + (price() == Event.NO_PRICE ? "" : ", price=" + price()) + "]";
    }

    private short code(int offset) {
        return (short) Byte.toUnsignedInt(rows.get(start + offset));
    }
}
