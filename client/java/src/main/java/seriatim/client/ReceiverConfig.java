package seriatim.client;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;

/**
 * The settings of a {@link Receiver}. It is immutable: each method returns a copy with one setting changed. The
 * defaults follow the publisher on this machine.
 */
public final class ReceiverConfig {
    /**
     * The channels at which a receiver reaches a publisher.
     *
     * @param channel the channel on which it sends the feed
     * @param requests the channel on which it receives requests, or null, which means IPC for a feed over IPC. Without
     *     one, a lost packet invalidates all books until the next snapshots
     */
    public record Publisher(String channel, String requests) {
        /** Checks that there is a channel. */
        public Publisher {
            Objects.requireNonNull(channel, "channel");
        }
    }

    final Settings settings;

    /** Creates the default settings. */
    public ReceiverConfig() {
        this(Settings.NONE);
    }

    private ReceiverConfig(Settings settings) {
        this.settings = settings;
    }

    /** Sets the directory of the media driver, as {@link Config#aeronDir} does. */
    public ReceiverConfig aeronDir(Path dir) {
        return new ReceiverConfig(settings.text("aeron_dir", dir.toString()));
    }

    /** Sets the publishers. Each message is applied from whichever delivers it first. */
    public ReceiverConfig publishers(Publisher... publishers) {
        List<Publisher> copy = List.of(publishers);
        return new ReceiverConfig(settings.with("publishers", out -> out.list(copy, ReceiverConfig::write)));
    }

    /** Sets the channel for responses; by default they return the way that requests go, also through NAT. */
    public ReceiverConfig responseChannel(String channel) {
        return new ReceiverConfig(settings.text("response_channel", channel));
    }

    /** Makes a receiver that misses a message, and is more than this many behind, take snapshots instead. */
    public ReceiverConfig gapMax(long messages) {
        if (messages < 0) {
            throw new IllegalArgumentException("gapMax is " + messages + "; it must not be negative");
        }
        return new ReceiverConfig(settings.number("gap_max", messages));
    }

    /** Sets the timeout for opening the first streams; by default 10 s. */
    public ReceiverConfig timeout(Duration timeout) {
        return new ReceiverConfig(settings.number("timeout", Native.nanoseconds(timeout)));
    }

    private static void write(Wire.Writer out, Publisher publisher) {
        out.text(publisher.channel()).optional(publisher.requests(), Wire.Writer::text);
    }
}
