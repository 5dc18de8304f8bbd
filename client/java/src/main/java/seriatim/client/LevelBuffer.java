package seriatim.client;

import java.nio.ByteBuffer;
import java.util.Objects;

/** The price levels that {@link Receiver#levels} has copied, best first. It is for one thread at a time. */
public final class LevelBuffer {
    private static final int BYTES = (int) Native.constant("level");
    private static final int PRICE = Native.offset("level.price", 8);
    private static final int QUANTITY = Native.offset("level.quantity", 8);
    private static final int ORDERS = Native.offset("level.orders", 4);

    final ByteBuffer rows;
    int size;

    /** Allocates space for this many levels. */
    public LevelBuffer(int depth) {
        rows = Native.rows(depth, BYTES);
    }

    /** Returns the number of levels. */
    public int size() {
        return size;
    }

    /** Returns a level's price. */
    public long price(int index) {
        return rows.getLong(start(index) + PRICE);
    }

    /** Returns a level's displayed quantity. */
    public long quantity(int index) {
        return rows.getLong(start(index) + QUANTITY);
    }

    /** Returns a level's number of orders. */
    public int orders(int index) {
        return rows.getInt(start(index) + ORDERS);
    }

    private int start(int index) {
        return Objects.checkIndex(index, size) * BYTES;
    }
}
