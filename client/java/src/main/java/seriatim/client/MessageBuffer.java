package seriatim.client;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.Objects;

/** The messages of the last {@link Subscription#poll}, outside the heap. It is for one thread at a time. */
public final class MessageBuffer {
    private static final int DATA_BYTES_MAX = (int) Native.constant("MESSAGE_DATA_BYTES_MAX");
    private static final int DATA_BYTES_PER_MESSAGE = 512;

    final ByteBuffer rows;
    final ByteBuffer data;
    List<String> topics;
    int size;
    private final Message view;

    /** Allocates space for this many messages. A poll returns fewer if they have over 512 bytes on average. */
    public MessageBuffer(int capacity) {
        rows = Native.rows(capacity, Message.BYTES);
        data = Native.rows(capacity + DATA_BYTES_MAX / DATA_BYTES_PER_MESSAGE, DATA_BYTES_PER_MESSAGE);
        view = new Message(rows, data, 0);
    }

    /** Returns the number of messages. */
    public int size() {
        return size;
    }

    /** Returns a view of a message. It is the same object each time, and valid until the next call or poll. */
    public Message get(int index) {
        return view.moveTo(Objects.checkIndex(index, size), topics);
    }
}
