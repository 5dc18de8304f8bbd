package seriatim.client;

import java.nio.ByteBuffer;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.UUID;

/**
 * A position in the log. Store all its fields: by them a recorder notices a position that is not on its history, as
 * after a restore.
 *
 * @param journal the journal's id; zeros if it is unknown
 * @param nextSeq the next seq to read
 * @param epoch the epoch of the last command that was read; 0 if it is unknown
 * @param timeNs that command's timestamp, if it is known
 */
public record LogPosition(UUID journal, long nextSeq, int epoch, OptionalLong timeNs) {
    /** Checks that no field is null. */
    public LogPosition {
        Objects.requireNonNull(journal, "journal");
        Objects.requireNonNull(timeNs, "timeNs");
    }

    static LogPosition read(Wire.Reader in) {
        ByteBuffer id = ByteBuffer.wrap(in.bytes());
        return new LogPosition(new UUID(id.getLong(), id.getLong()), in.number(), in.integer(),
                in.flag() ? OptionalLong.of(in.number()) : OptionalLong.empty());
    }

    void write(Wire.Writer out) {
        ByteBuffer id = ByteBuffer.allocate(2 * Long.BYTES);
        out.bytes(id.putLong(journal.getMostSignificantBits()).putLong(journal.getLeastSignificantBits()).array());
        out.number(nextSeq).number(epoch).flag(timeNs.isPresent());
        timeNs.ifPresent(out::number);
    }
}
