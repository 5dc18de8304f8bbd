package seriatim.client;

import java.nio.ByteBuffer;
import java.util.Objects;

/** The events of the last {@link Client#poll}, outside the heap. It is for one thread at a time. */
public final class EventBuffer {
    final ByteBuffer rows;
    int size;
    private final Event view;

    /** Allocates space for this many events. */
    public EventBuffer(int capacity) {
        rows = Native.rows(capacity, Event.BYTES);
        view = new Event(rows, 0);
    }

    /** Returns the number of events. */
    public int size() {
        return size;
    }

    /** Returns a view of an event. It is the same object each time, and valid until the next call or poll. */
    public Event get(int index) {
        return view.moveTo(Objects.checkIndex(index, size));
    }
}
