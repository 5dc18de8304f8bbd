package seriatim.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;

/**
 * A published message with its position in the log.
 *
 * <p>A message of a {@link MessageBuffer} is a view, which changes with the buffer; {@link #copy} keeps it. All others
 * are immutable.
 */
public final class Message {
    static final int BYTES = (int) Native.constant("message");

    private static final int SEQ = Native.offset("message.seq", 8);
    private static final int TIME_NS = Native.offset("message.time_ns", 8);
    private static final int REPLY_TO = Native.offset("message.reply_to", 8);
    private static final int SESSION = Native.offset("message.session", 4);
    private static final int TOPIC_INDEX = Native.offset("message.topic_index", 4);
    private static final int TOPIC_START = Native.offset("message.topic_start", 4);
    private static final int USER_START = Native.offset("message.user_start", 4);
    private static final int PAYLOAD_START = Native.offset("message.payload_start", 4);
    private static final int END = Native.offset("message.end", 4);

    private final ByteBuffer rows;
    private final ByteBuffer data;
    /** The offset that the first byte of {@code data} has in the row's terms. */
    private final int dataStart;
    /** The buffer that a view returns for each payload; null in an immutable message. */
    private final ByteBuffer window;

    private List<String> topics = List.of();
    private int start;

    Message(ByteBuffer rows, ByteBuffer data, int dataStart) {
        this.rows = rows;
        this.data = data;
        this.dataStart = dataStart;
        window = data.isDirect() ? data.asReadOnlyBuffer() : null;
    }

    static Message read(Wire.Reader in) {
        return new Message(Wire.wrap(in.bytes()), Wire.wrap(in.bytes()), 0);
    }

    Message moveTo(int index, List<String> topics) {
        start = index * BYTES;
        this.topics = topics;
        return this;
    }

    /** Returns its position among all commands and messages. */
    public long seq() {
        return rows.getLong(start + SEQ);
    }

    /** Returns its timestamp in the log. */
    public long timeNs() {
        return rows.getLong(start + TIME_NS);
    }

    /** Returns the seq of the request; 0 unless this is a reply. */
    public long replyTo() {
        return rows.getLong(start + REPLY_TO);
    }

    /** Returns the session that has published it. */
    public int session() {
        return rows.getInt(start + SESSION);
    }

    /** Returns its topic. It allocates nothing if the subscription has named that topic. */
    public String topic() {
        int index = rows.getInt(start + TOPIC_INDEX);
        return index < 0 ? new String(bytes(TOPIC_START, USER_START), UTF_8) : topics.get(index);
    }

    /** Returns a new string with the session's owner, as the venue has authenticated it, or {@code operator}. */
    public String user() {
        return new String(bytes(USER_START, PAYLOAD_START), UTF_8);
    }

    /** Returns a copy of its payload. */
    public byte[] payload() {
        return bytes(PAYLOAD_START, END);
    }

    /**
     * Returns a read-only, little-endian buffer with the payload between its position and its limit. A view allocates
     * nothing, and returns the same object each time.
     */
    public ByteBuffer payloadBuffer() {
        ByteBuffer buffer = window == null ? data.asReadOnlyBuffer() : window;
        return buffer.limit(offset(END)).position(offset(PAYLOAD_START)).order(ByteOrder.LITTLE_ENDIAN);
    }

    /** Returns an immutable copy. */
    public Message copy() {
        byte[] row = new byte[BYTES];
        rows.get(start, row);
        ByteBuffer own = Wire.wrap(bytes(TOPIC_START, END));
        return new Message(Wire.wrap(row), own, rows.getInt(start + TOPIC_START)).moveTo(0, topics);
    }

    @Override
    public String toString() {
        int payloadBytes = offset(END) - offset(PAYLOAD_START);
        return "Message[seq=" + seq() + ", topic=" + topic() + ", user=" + user() + ", " + payloadBytes + " bytes]";
    }

    private int offset(int field) {
        return rows.getInt(start + field) - dataStart;
    }

    private byte[] bytes(int fromField, int toField) {
        byte[] bytes = new byte[offset(toField) - offset(fromField)];
        data.get(offset(fromField), bytes);
        return bytes;
    }
}
