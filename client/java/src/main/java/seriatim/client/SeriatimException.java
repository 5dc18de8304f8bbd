package seriatim.client;

import seriatim.messages.FollowEnd;
import seriatim.messages.RefusalReason;
import seriatim.messages.RejectReason;

/**
 * An error of the client, whose message says what to do. The base class itself means that the operating system has
 * refused a resource, or that the library has a fault.
 */
@SuppressWarnings("serial")
public class SeriatimException extends RuntimeException {
    SeriatimException(String message) {
        super(message);
    }

    /** The client, subscription or receiver was closed. The call's command, if any, was not sent. */
    public static final class Closed extends SeriatimException {
        Closed(String message) {
            super(message);
        }
    }

    /** A server or the media driver is unreachable. The call's command was not sent, unless it awaited a reply. */
    public static final class Disconnected extends SeriatimException {
        Disconnected(String message) {
            super(message);
        }
    }

    /** A response or a reply is late. The call's command was not sent, unless the message names its seq. */
    public static final class NoResponse extends SeriatimException {
        NoResponse(String message) {
            super(message);
        }
    }

    /** The node has refused the logon. */
    public static final class LogonRefused extends SeriatimException {
        private final RefusalReason reason;

        LogonRefused(String message, RefusalReason reason) {
            super(message);
            this.reason = reason;
        }

        /** Returns the node's reason. */
        public RefusalReason reason() {
            return reason;
        }
    }

    /** The venue was restored from a backup that ends before this client's position. */
    public static final class Restored extends SeriatimException {
        private final long lastEvent;

        Restored(String message, long lastEvent) {
            super(message);
            this.lastEvent = lastEvent;
        }

        /** Returns the last of the session's events that the backup has; 0 if it has none. */
        public long lastEvent() {
            return lastEvent;
        }
    }

    /** Another client has logged on to this session. */
    public static final class TakenOver extends SeriatimException {
        TakenOver(String message) {
            super(message);
        }
    }

    /** The session has logged off. */
    public static final class SessionEnded extends SeriatimException {
        SessionEnded(String message) {
            super(message);
        }
    }

    /** A command was refused before it entered the log. */
    public static final class CommandRefused extends SeriatimException {
        private final long number;
        private final RefusalReason reason;

        CommandRefused(String message, long number, RefusalReason reason) {
            super(message);
            this.number = number;
            this.reason = reason;
        }

        /** Returns the command's number. */
        public long number() {
            return number;
        }

        /** Returns the node's reason. */
        public RefusalReason reason() {
            return reason;
        }
    }

    /** Commands got no response, so each may or may not have been executed. Call {@link Client#outcome}. */
    public static final class OutcomeUnknown extends SeriatimException {
        private final long first;
        private final long last;

        OutcomeUnknown(String message, long first, long last) {
            super(message);
            this.first = first;
            this.last = last;
        }

        /** Returns the number of the first such command. */
        public long first() {
            return first;
        }

        /** Returns the number of the last. */
        public long last() {
            return last;
        }
    }

    /** A {@code relaxed} node has crashed and lost acknowledged commands. */
    public static final class LogLost extends SeriatimException {
        private final long first;
        private final long last;

        LogLost(String message, long first, long last) {
            super(message);
            this.first = first;
            this.last = last;
        }

        /** Returns the number of the first lost command. */
        public long first() {
            return first;
        }

        /** Returns the number of the last. */
        public long last() {
            return last;
        }
    }

    /** Too many commands await a response, and the call's command was not sent. Poll before sending more. */
    public static final class WindowFull extends SeriatimException {
        WindowFull(String message) {
            super(message);
        }
    }

    /** The venue has rejected a message, so no subscriber receives it. */
    public static final class MessageRejected extends SeriatimException {
        private final RejectReason reason;

        MessageRejected(String message, RejectReason reason) {
            super(message);
            this.reason = reason;
        }

        /** Returns the venue's reason. */
        public RejectReason reason() {
            return reason;
        }
    }

    /** A batch of messages has stopped, for the reason that {@link #getCause} returns. */
    public static final class PublishIncomplete extends SeriatimException {
        private final long published;
        private final long lastSeq;
        private final long sent;
        private final long rejected;

        PublishIncomplete(String message, long published, long lastSeq, long sent, long rejected) {
            super(message);
            this.published = published;
            this.lastSeq = lastSeq;
            this.sent = sent;
            this.rejected = rejected;
        }

        /** Returns how many messages, from the first, are published. */
        public long published() {
            return published;
        }

        /** Returns the seq of the last of those; 0 if there is none. */
        public long lastSeq() {
            return lastSeq;
        }

        /** Returns how many were sent. No later one is published. */
        public long sent() {
            return sent;
        }

        /** Returns how many were rejected. The first of them follows the published ones. */
        public long rejected() {
            return rejected;
        }
    }

    /** A read needs a recorder, but none is known or responds. */
    public static final class NoRecorder extends SeriatimException {
        NoRecorder(String message) {
            super(message);
        }
    }

    /** A recorder has refused a read. */
    public static final class ReadRefused extends SeriatimException {
        private final FollowEnd reason;

        ReadRefused(String message, FollowEnd reason) {
            super(message);
            this.reason = reason;
        }

        /** Returns the recorder's reason. */
        public FollowEnd reason() {
            return reason;
        }
    }

    /** The position of a read was truncated. */
    public static final class Gone extends SeriatimException {
        private final long oldestSeq;

        Gone(String message, long oldestSeq) {
            super(message);
            this.oldestSeq = oldestSeq;
        }

        /** Returns the seq with which the log begins; 0 if that is unknown. */
        public long oldestSeq() {
            return oldestSeq;
        }
    }

    /** Messages that were read are lost, by a restore or the crash of a {@code relaxed} node. */
    public static final class Rewound extends SeriatimException {
        private final long seq;

        Rewound(String message, long seq) {
            super(message);
            this.seq = seq;
        }

        /** Returns the first seq that is lost. */
        public long seq() {
            return seq;
        }
    }

    /** A receiver's books have not become current in time. */
    public static final class NotCurrent extends SeriatimException {
        NotCurrent(String message) {
            super(message);
        }
    }

    /** Another feed has replaced the one that a receiver follows, as after a restore. Create a new receiver. */
    public static final class FeedChanged extends SeriatimException {
        FeedChanged(String message) {
            super(message);
        }
    }
}
