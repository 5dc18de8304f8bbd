package seriatim.client;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * Receives each message of some topics once, in log order, also through failovers. It reads from a recorder, and needs
 * the role {@code observe}, or these topics among the user's {@code read-topics}. It is for one thread at a time, but
 * any thread may close it. A wait notices that, or an interrupt, within 0.1 s.
 *
 * <p>After {@link SeriatimException.Disconnected}, which follows an outage longer than {@link Config#reconnect}, it may
 * be polled again.
 */
public final class Subscription implements AutoCloseable {
    static {
        Native.load();
    }

    private final List<String> topics;
    /** Valid while this object is reachable, which it is during each of its native methods. */
    private final long address;

    private MessageBuffer single;
    private byte[] lastPosition;

    private Subscription(byte[] arguments, List<String> topics) {
        long connected = connect(arguments);
        this.topics = topics;
        address = connected;
        Native.CLEANER.register(this, () -> free(connected));
    }

    /**
     * Connects, and waits until a recorder has accepted the start. Without topics, it receives all messages and
     * replies. The settings of a session do not apply.
     */
    public static Subscription open(Config config, Start start, String... topics) throws InterruptedException {
        List<String> copy = List.of(topics);
        Wire.Writer arguments = config.settings.encode().list(copy, Wire.Writer::text);
        start.write.accept(arguments);
        return Threads.open(() -> new Subscription(arguments.toArray(), copy), Subscription::close);
    }

    /** Waits for the next message. Returns null after the timeout. */
    public Message receive(Duration timeout) throws InterruptedException {
        if (single == null) {
            single = new MessageBuffer(1);
        }
        return poll(single, timeout) == 0 ? null : single.get(0).copy();
    }

    /** Replaces a buffer's messages with those that have arrived, and returns their count. It never waits. */
    public int poll(MessageBuffer messages) {
        return fill(messages, 0);
    }

    /** Like {@link #poll(MessageBuffer)}, but waits for a first message. Neither allocates on the heap. */
    public int poll(MessageBuffer messages, Duration timeout) throws InterruptedException {
        Threads.checkInterrupt();
        return fill(messages, Native.nanoseconds(timeout));
    }

    /**
     * Returns the position after the last message that was returned, also after a close. It advances on a quiet topic
     * too. It is empty until a start time has been reached.
     */
    public synchronized Optional<LogPosition> position() {
        return new Wire.Reader(lastPosition == null ? position(address) : lastPosition).optional(LogPosition::read);
    }

    /** Disconnects. A second call does nothing. */
    @Override
    public synchronized void close() {
        if (lastPosition == null) {
            lastPosition = close(address);
        }
    }

    private int fill(MessageBuffer messages, long timeoutNs) {
        messages.size = 0;
        messages.topics = topics;
        messages.size = poll(address, messages.rows, messages.data, timeoutNs);
        return messages.size;
    }

    /** Throws {@link InterruptedException} only if the timeout is positive. */
    private native int poll(long address, ByteBuffer rows, ByteBuffer data, long timeoutNs);

    private native byte[] position(long address);

    private native byte[] close(long address);

    private static native long connect(byte[] arguments);

    private static native void free(long address);
}
