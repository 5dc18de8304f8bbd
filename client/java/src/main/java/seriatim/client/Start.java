package seriatim.client;

import java.util.Objects;
import java.util.function.Consumer;

/** The first message of a {@link Subscription}. */
public final class Start {
    /** The oldest message that is retained. */
    public static final Start BEGINNING = new Start(out -> out.text("beginning"));
    /** The first message that is published after the subscription is opened. */
    public static final Start NOW = new Start(out -> out.text("now"));

    final Consumer<Wire.Writer> write;

    private Start(Consumer<Wire.Writer> write) {
        this.write = write;
    }

    /** Returns the first message with this seq or a later one. */
    public static Start seq(long seq) {
        if (seq < 0) {
            throw new IllegalArgumentException("the first seq is 1, not " + seq);
        }
        return new Start(out -> out.text("seq").number(seq));
    }

    /** Returns the first message at or after this time. */
    public static Start timeNs(long timeNs) {
        return new Start(out -> out.text("time").number(timeNs));
    }

    /** Returns the next message of an earlier subscription; see {@link Subscription#position}. */
    public static Start position(LogPosition position) {
        Objects.requireNonNull(position, "position");
        return new Start(out -> position.write(out.text("position")));
    }
}
