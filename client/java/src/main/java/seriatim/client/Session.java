package seriatim.client;

import java.nio.ByteBuffer;

/**
 * The native half of a client: {@code native/src/session.rs}. It is freed once this object is unreachable, never by a
 * close. Each native method has this object as its receiver, so it cannot be freed during a call.
 */
final class Session {
    static {
        Native.load();
    }

    final long address;

    Session(byte[] settings) {
        long connected = connect(settings);
        address = connected;
        Native.CLEANER.register(this, () -> free(connected));
    }

    native int id(long address);

    native long instance(long address);

    native byte[] lastEvent(long address);

    native void delivered(long address, long id);

    native int send(long address, ByteBuffer commands, int from, int to);

    native int poll(long address, ByteBuffer events);

    native boolean await(long address, long timeoutNs) throws InterruptedException;

    native byte[] start(long address, long id, byte[] arguments);

    native byte[] abandon(long address, long id);

    native byte[] nextResults(long address);

    native long receiver(long address, byte[] settings);

    native void close(long address);

    private static native long connect(byte[] settings);

    private static native void free(long address);
}
