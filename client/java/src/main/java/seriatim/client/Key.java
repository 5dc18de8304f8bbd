package seriatim.client;

import java.time.Duration;

/** An idempotency key. The venue remembers it within the session, by default for a day or as its operator has set. */
public final class Key {
    private final boolean isText;
    private final byte[] bytes;
    private final Long lifeNs;

    private Key(boolean isText, byte[] bytes, Long lifeNs) {
        this.isText = isText;
        this.bytes = bytes;
        this.lifeNs = lifeNs;
    }

    /** Returns the key that the other clients derive from this text. */
    public static Key of(String text) {
        return new Key(true, Wire.utf8(text), null);
    }

    /** Returns the key that the other clients derive from these bytes. */
    public static Key of(byte[] bytes) {
        return new Key(false, bytes.clone(), null);
    }

    /** Returns this key with the time for which the venue remembers it. */
    public Key withLife(Duration life) {
        return new Key(isText, bytes, Native.nanoseconds(life));
    }

    static void write(Wire.Writer out, Key key) {
        out.flag(key.isText).bytes(key.bytes).optional(key.lifeNs, Wire.Writer::number);
    }
}
