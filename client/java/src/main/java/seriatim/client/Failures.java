package seriatim.client;

import java.util.List;
import seriatim.client.SeriatimException.*;
import seriatim.messages.FollowEnd;
import seriatim.messages.RefusalReason;
import seriatim.messages.RejectReason;

/** Turns the errors of {@code native/src/failure.rs} into exceptions. */
final class Failures {
    private Failures() {}

    static Exception read(Wire.Reader in) {
        String kind = in.text();
        String message = in.text();
        List<Long> n = in.list(Wire.Reader::number);
        Exception failure = switch (kind) {
            case "InvalidArgument" -> new IllegalArgumentException(message);
            case "Interrupted" -> new InterruptedException(message);
            case "Closed" -> new Closed(message);
            case "Disconnected" -> new Disconnected(message);
            case "NoResponse" -> new NoResponse(message);
            case "LogonRefused" -> new LogonRefused(message, RefusalReason.get(n.get(0).shortValue()));
            case "Restored" -> new Restored(message, n.get(0));
            case "TakenOver" -> new TakenOver(message);
            case "SessionEnded" -> new SessionEnded(message);
            case "CommandRefused" -> new CommandRefused(message, n.get(0), RefusalReason.get(n.get(1).shortValue()));
            case "OutcomeUnknown" -> new OutcomeUnknown(message, n.get(0), n.get(1));
            case "LogLost" -> new LogLost(message, n.get(0), n.get(1));
            case "WindowFull" -> new WindowFull(message);
            case "MessageRejected" -> new MessageRejected(message, RejectReason.get(n.get(0).shortValue()));
            case "PublishIncomplete" -> new PublishIncomplete(message, n.get(0), n.get(1), n.get(2), n.get(3));
            case "NoRecorder" -> new NoRecorder(message);
            case "ReadRefused" -> new ReadRefused(message, FollowEnd.get(n.get(0).shortValue()));
            case "Gone" -> new Gone(message, n.get(0));
            case "Rewound" -> new Rewound(message, n.get(0));
            case "NotCurrent" -> new NotCurrent(message);
            case "FeedChanged" -> new FeedChanged(message);
            default -> new SeriatimException(message);
        };
        if (in.flag()) {
            failure.initCause(read(in));
        }
        return failure;
    }

    /** Returns an unchecked failure that another thread has created, with the stack of the caller. */
    static RuntimeException onThisThread(Throwable failure) {
        if (failure instanceof Error error) {
            throw error;
        }
        return (RuntimeException) failure.fillInStackTrace();
    }

    /** Called by the native library. */
    private static void raise(byte[] failure) throws Exception {
        throw read(new Wire.Reader(failure));
    }
}
