package seriatim.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Function;

/** The format of the byte arrays that cross JNI; see {@code native/src/wire.rs}. */
final class Wire {
    private Wire() {}

    static ByteBuffer wrap(byte[] bytes) {
        return ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    /** Encodes a text. {@code getBytes} would replace half of a surrogate pair, and so make different texts equal. */
    static byte[] utf8(String text) {
        byte[] bytes = text.getBytes(UTF_8);
        if (text.codePoints().anyMatch(point -> Character.getType(point) == Character.SURROGATE)) {
            throw new IllegalArgumentException("the text " + new String(bytes, UTF_8)
                    + " has half of a surrogate pair; cut it between characters");
        }
        return bytes;
    }

    static final class Writer {
        private ByteBuffer buffer = wrap(new byte[160]);

        Writer number(long value) {
            reserve(Long.BYTES).putLong(value);
            return this;
        }

        Writer flag(boolean value) {
            return number(value ? 1 : 0);
        }

        Writer bytes(byte[] bytes) {
            number(bytes.length).reserve(bytes.length).put(bytes);
            return this;
        }

        Writer text(String text) {
            return bytes(utf8(text));
        }

        <T> Writer list(Collection<T> items, BiConsumer<Writer, T> write) {
            List<T> snapshot = List.copyOf(items);
            number(snapshot.size());
            snapshot.forEach(item -> write.accept(this, item));
            return this;
        }

        /** Writes a flag, and the value unless it is null. */
        <T> Writer optional(T value, BiConsumer<Writer, T> write) {
            flag(value != null);
            if (value != null) {
                write.accept(this, value);
            }
            return this;
        }

        byte[] toArray() {
            return Arrays.copyOf(buffer.array(), buffer.position());
        }

        private ByteBuffer reserve(int bytes) {
            if (buffer.remaining() < bytes) {
                int position = buffer.position();
                int capacity = Math.max(Math.addExact(position, bytes), 2 * position);
                buffer = wrap(Arrays.copyOf(buffer.array(), capacity)).position(position);
            }
            return buffer;
        }
    }

    static final class Reader {
        private final ByteBuffer buffer;

        Reader(byte[] bytes) {
            buffer = wrap(bytes);
        }

        boolean hasMore() {
            return buffer.hasRemaining();
        }

        long number() {
            return buffer.getLong();
        }

        int integer() {
            return (int) number();
        }

        <T> Optional<T> optional(Function<Reader, T> read) {
            return flag() ? Optional.of(read.apply(this)) : Optional.empty();
        }

        boolean flag() {
            return number() != 0;
        }

        byte[] bytes() {
            byte[] bytes = new byte[(int) number()];
            buffer.get(bytes);
            return bytes;
        }

        String text() {
            return new String(bytes(), UTF_8);
        }

        <T> List<T> list(Function<Reader, T> read) {
            List<T> items = new ArrayList<>();
            for (long count = number(); count > 0; count--) {
                items.add(read.apply(this));
            }
            return Collections.unmodifiableList(items);
        }
    }
}
