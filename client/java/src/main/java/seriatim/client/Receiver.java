package seriatim.client;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import seriatim.messages.Side;

/**
 * Order books built from the public feed. They are exact and less than two seconds old whenever {@link #isCurrent} is
 * true, and change only in {@link #poll} and in the waits.
 *
 * <p>It survives lost packets, and restarts of a publisher or the media driver, by requesting the messages that it has
 * missed. If that fails, a snapshot replaces each book, and an update of the kind {@link UpdateKind#SNAPSHOT} reports
 * that.
 *
 * <p>It is for one thread at a time, but any thread may close it. A wait notices that, or an interrupt, within 0.1 s.
 * Methods that return a primitive value allocate nothing on the heap.
 */
public final class Receiver implements AutoCloseable {
    static {
        Native.load();
    }

    /** Valid while this object is reachable, which it is during each of its native methods. */
    private final long address;
    /** The client that names the publishers, or null. It would be closed if it became unreachable. */
    @SuppressWarnings("unused")
    private final Client client;

    Receiver(long address, Client client) {
        this.address = address;
        this.client = client;
        Native.CLEANER.register(this, () -> free(address));
    }

    /** Subscribes to the publishers. For those of a cluster, see {@link Client#receiver}. */
    public static Receiver connect(ReceiverConfig config) throws InterruptedException {
        byte[] settings = config.settings.encode().toArray();
        return Threads.open(() -> new Receiver(connect(settings), null), Receiver::close);
    }

    /**
     * Applies the packets that have arrived, replaces a buffer's updates with theirs, and returns their count. It never
     * waits. The next polls return those that did not fit, so the books may be ahead of the updates.
     */
    public int poll(UpdateBuffer updates) {
        updates.size = 0;
        updates.size = poll(address, updates.rows);
        return updates.size;
    }

    /**
     * Waits until {@link #poll} has updates, or {@link #isCurrent} has changed since the last poll, and returns true.
     * Returns false after the timeout.
     */
    public boolean await(Duration timeout) throws InterruptedException {
        Threads.checkInterrupt();
        return await(address, Native.nanoseconds(timeout));
    }

    /**
     * Reads at least once, and until the books are current. It discards the updates.
     *
     * @throws SeriatimException.NotCurrent after the timeout, with the reason
     */
    public void awaitCurrent(Duration timeout) throws InterruptedException {
        Threads.checkInterrupt();
        awaitCurrent(address, Native.nanoseconds(timeout));
    }

    /** Returns true if every book matches the venue's as of less than two seconds ago. */
    public boolean isCurrent() {
        return isCurrent(address);
    }

    /** Returns the time since the books were last known to be complete; {@link Long#MAX_VALUE} at first. */
    public long lagNs() {
        return lagNs(address);
    }

    /** Returns the number of publishers that have sent on this feed in the last two seconds. */
    public int livePublishers() {
        return livePublishers(address);
    }

    /** Returns the position of the books. */
    public FeedPosition position() {
        return FeedPosition.read(new Wire.Reader(position(address)));
    }

    /** Replaces a buffer's levels with the best of a side, and returns their count; 0 for an unknown instrument. */
    public int levels(int instrument, Side side, LevelBuffer levels) {
        levels.size = 0;
        levels.size = levels(address, instrument, side.value(), levels.rows);
        return levels.size;
    }

    /** Returns the orders of a side in priority order; none for an unknown instrument. */
    public List<RestingOrder> orders(int instrument, Side side) {
        return new Wire.Reader(orders(address, instrument, side.value())).list(RestingOrder::read);
    }

    /** Returns the instruments in listing order, including retired ones. */
    public List<InstrumentState> instruments() {
        return new Wire.Reader(instruments(address)).list(InstrumentState::read);
    }

    /** Returns an instrument's terms, phase and statistics as they are now. */
    public Optional<InstrumentState> instrument(int id) {
        return new Wire.Reader(instrument(address, id)).optional(InstrumentState::read);
    }

    /** Returns the instrument that has this symbol now. Amending an instrument changes its id. */
    public Optional<InstrumentState> find(String symbol) {
        return new Wire.Reader(find(address, Wire.utf8(symbol))).optional(InstrumentState::read);
    }

    /** Disconnects, and frees the books. A second call does nothing. */
    @Override
    public void close() {
        close(address);
    }

    private native int poll(long address, ByteBuffer updates);

    private native boolean await(long address, long timeoutNs) throws InterruptedException;

    private native void awaitCurrent(long address, long timeoutNs) throws InterruptedException;

    private native boolean isCurrent(long address);

    private native long lagNs(long address);

    private native int livePublishers(long address);

    private native byte[] position(long address);

    private native int levels(long address, int instrument, int side, ByteBuffer levels);

    private native byte[] orders(long address, int instrument, int side);

    private native byte[] instruments(long address);

    private native byte[] instrument(long address, int id);

    private native byte[] find(long address, byte[] symbol);

    private native void close(long address);

    private static native long connect(byte[] settings);

    private static native void free(long address);
}
