package seriatim.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.ref.Cleaner;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Locale;

/** Loads the native library, and reads the layout of its rows. */
final class Native {
    /** Frees the native half of an object that has become unreachable. The JDK's own thread pins no class loader. */
    static final Cleaner CLEANER = Cleaner.create();

    private static final String LIBRARY = "libseriatim_java.so";
    /** The longest timeout, 36 years. Sums of a few do not overflow. */
    private static final Duration TIMEOUT_MAX = Duration.ofNanos(Long.MAX_VALUE / 8);

    static {
        String path = System.getProperty("seriatim.library");
        if (path == null) {
            loadFromJar();
        } else {
            System.load(Path.of(path).toAbsolutePath().toString());
        }
    }

    private Native() {}

    /** Does nothing but initialize this class. */
    static void load() {}

    static long constant(String name) {
        return constant(name.getBytes(UTF_8));
    }

    /** Returns the offset of a field, and fails unless it has this width. */
    static int offset(String field, int widthBytes) {
        return (int) constant(field + ":" + widthBytes);
    }

    /** Allocates a direct buffer whose rows are aligned. */
    static ByteBuffer rows(int count, int rowBytes) {
        int countMax = (Integer.MAX_VALUE - Long.BYTES) / rowBytes;
        if (count < 1 || count > countMax) {
            throw new IllegalArgumentException("the capacity is " + count + "; it must be 1 to " + countMax);
        }
        ByteBuffer aligned = ByteBuffer.allocateDirect(count * rowBytes + Long.BYTES).alignedSlice(Long.BYTES);
        return aligned.slice(0, count * rowBytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    static long nanoseconds(Duration duration) {
        if (duration.isNegative()) {
            throw new IllegalArgumentException("a duration is " + duration + "; it must not be negative");
        }
        return (duration.compareTo(TIMEOUT_MAX) < 0 ? duration : TIMEOUT_MAX).toNanos();
    }

    private static void loadFromJar() {
        String platform = System.getProperty("os.name").toLowerCase(Locale.ROOT) + "-"
                + System.getProperty("os.arch");
        try (InputStream library = Native.class.getResourceAsStream(platform + "/" + LIBRARY)) {
            if (library == null) {
                throw new UnsatisfiedLinkError("this jar has no native library for " + platform
                        + "; the client runs on Linux, from a jar that was built on the same kind of processor");
            }
            Path file = Files.createTempFile("seriatim-", ".so");
            try {
                try (OutputStream out = Files.newOutputStream(file)) {
                    library.transferTo(out);
                }
                System.load(file.toAbsolutePath().toString());
            } catch (UnsatisfiedLinkError error) {
                throw cannotLoad(error);
            } finally {
                Files.delete(file);
            }
        } catch (IOException error) {
            throw cannotLoad(error);
        }
    }

    private static Error cannotLoad(Throwable cause) {
        String message = "cannot load the native library from a temporary file: " + cause + ". Set java.io.tmpdir to a"
                + " directory that allows execution, or seriatim.library to the path of the jar's " + LIBRARY;
        return (Error) new UnsatisfiedLinkError(message).initCause(cause);
    }

    private static native long constant(byte[] name);
}
