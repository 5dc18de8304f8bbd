package seriatim.client;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;

/**
 * The settings of a client. It is immutable: each method returns a copy with one setting changed. The defaults open a
 * new session on a node of this machine. Connecting checks the values.
 */
public final class Config {
    final Settings settings;

    /** Creates the default settings. */
    public Config() {
        this(Settings.NONE);
    }

    private Config(Settings settings) {
        this.settings = settings;
    }

    /**
     * Sets the directory of the media driver; by default {@code AERON_DIR}, or else a node's default. A name without a
     * slash is resolved as for {@code --aeron-dir}.
     */
    public Config aeronDir(Path dir) {
        return text("aeron_dir", dir.toString());
    }

    /** Sets the Aeron channel on which a single node receives commands; by default {@code aeron:ipc}. */
    public Config ingress(String channel) {
        return text("ingress", channel);
    }

    /** Sets the ingress channels of one or more members of a cluster, in place of {@link #ingress}. */
    public Config members(String... channels) {
        return texts("members", channels);
    }

    /** Sets the channel for responses; by default they return the way that requests go, also through NAT. */
    public Config egress(String channel) {
        return text("egress", channel);
    }

    /** Sets the recorders' channels. By default a local client tries {@code aeron:ipc}, and a cluster's learns them. */
    public Config recorders(String... channels) {
        return texts("recorders", channels);
    }

    /** Sets the owner of the key; by default the operator. */
    public Config user(String user) {
        return text("user", user);
    }

    /** Sets the file of the key that authenticates logons, as {@code seriatim keygen} writes it. */
    public Config keyFile(Path file) {
        return text("key_file", file.toString());
    }

    /** Sets the PEM file of the venue's certificate authority, which enables TLS over UDP. */
    public Config tlsCaFile(Path file) {
        return text("tls_ca_file", file.toString());
    }

    /** Sets the timeout for a connection, a logon or a response; by default 10 s. */
    public Config timeout(Duration timeout) {
        return number("timeout", Native.nanoseconds(timeout));
    }

    /** Sets how long to keep reconnecting to a lost node; by default 30 s. */
    public Config reconnect(Duration limit) {
        return number("reconnect", Native.nanoseconds(limit));
    }

    /** Sets the id of a session to resume; by default 0, for a new one. */
    public Config session(int id) {
        return number("session", id);
    }

    /** Finds the user's session of this name, or creates it, in place of {@link #session}. */
    public Config name(String name) {
        return text("name", name);
    }

    /** Sets the last event of the session's previous client. Without it only new events arrive. */
    public Config lastEvent(LastEvent last) {
        Objects.requireNonNull(last, "lastEvent");
        return new Config(settings.with("last_event", out -> out.number(last.number()).number(last.epoch())));
    }

    private Config text(String name, String value) {
        return new Config(settings.text(name, value));
    }

    private Config texts(String name, String[] values) {
        List<String> copy = List.of(values);
        return new Config(settings.with(name, out -> out.list(copy, Wire.Writer::text)));
    }

    private Config number(String name, long value) {
        return new Config(settings.number(name, value));
    }
}
