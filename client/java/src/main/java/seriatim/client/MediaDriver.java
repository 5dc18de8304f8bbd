package seriatim.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.file.Path;

/**
 * A media driver on native threads of this process, for a host that runs neither a node nor {@code seriatim driver}.
 * Pass {@link #dir} to {@link Config#aeronDir}. It runs until it is closed or the JVM exits.
 */
public final class MediaDriver implements AutoCloseable {
    static {
        Native.load();
    }

    private final Path dir;
    private long address;

    private MediaDriver(String dir) {
        address = start(new Wire.Writer().optional(dir, Wire.Writer::text).toArray());
        this.dir = Path.of(new String(dir(address), UTF_8));
    }

    /**
     * Starts a driver in a new directory in shared memory, which is removed at the latest when the JVM exits. That of a
     * killed JVM is removed by the next launch.
     */
    public static MediaDriver launch() {
        return new MediaDriver(null);
    }

    /**
     * Starts a driver in a directory, which is resolved like {@link Config#aeronDir}. It replaces a dead driver.
     *
     * @throws IllegalArgumentException if the directory has a live driver, or other files
     */
    public static MediaDriver launch(Path dir) {
        return new MediaDriver(dir.toString());
    }

    /** Returns the directory that clients connect to. */
    public Path dir() {
        return dir;
    }

    /** Stops the driver and removes its directory. Close its clients first. A second call does nothing. */
    @Override
    public synchronized void close() {
        long open = address;
        address = 0;
        if (open != 0) {
            stop(open);
        }
    }

    private static native long start(byte[] dir);

    private static native byte[] dir(long address);

    private static native void stop(long address);
}
