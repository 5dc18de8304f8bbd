package seriatim.client;

import java.nio.ByteBuffer;
import java.util.Objects;

/** The updates of the last {@link Receiver#poll}, outside the heap. It is for one thread at a time. */
public final class UpdateBuffer {
    final ByteBuffer rows;
    int size;
    private final Update view;

    /** Allocates space for this many updates. */
    public UpdateBuffer(int capacity) {
        rows = Native.rows(capacity, Update.BYTES);
        view = new Update(rows, 0);
    }

    /** Returns the number of updates. */
    public int size() {
        return size;
    }

    /** Returns a view of an update. It is the same object each time, and valid until the next call or poll. */
    public Update get(int index) {
        return view.moveTo(Objects.checkIndex(index, size));
    }
}
