package seriatim.client;

import java.nio.ByteBuffer;
import java.util.Objects;

/** Commands for {@link Client#send}, outside the heap. It is for one thread at a time. */
public final class CommandBuffer {
    private static final int NUMBER = Native.offset("command.number", 8);

    final ByteBuffer rows;
    int size;
    int sent;
    private final int capacity;

    /** Allocates space for this many commands. */
    public CommandBuffer(int capacity) {
        rows = Native.rows(capacity, OrderCommand.BYTES);
        this.capacity = capacity;
    }

    /**
     * Appends a copy of a command.
     *
     * @throws IllegalStateException if the buffer is full
     */
    public CommandBuffer add(OrderCommand command) {
        if (size == capacity) {
            throw new IllegalStateException("the buffer holds " + capacity + " commands; send them, and clear it");
        }
        rows.put(size * OrderCommand.BYTES, command.row.array());
        size++;
        return this;
    }

    /** Returns the number of commands, sent or not. */
    public int size() {
        return size;
    }

    /** Returns the number of commands that are not sent yet. They are the last ones. */
    public int unsent() {
        return size - sent;
    }

    /** Returns the number that a sent command has got, which its events carry. */
    public long number(int index) {
        return rows.getLong(Objects.checkIndex(index, sent) * OrderCommand.BYTES + NUMBER);
    }

    /** Removes all commands, sent or not. */
    public CommandBuffer clear() {
        size = 0;
        sent = 0;
        return this;
    }
}
