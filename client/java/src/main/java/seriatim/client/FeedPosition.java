package seriatim.client;

/**
 * The position of a receiver's books in the feed.
 *
 * @param nextNumber the books reflect every update with a lower number, whether it was polled yet or not; 0 at first
 * @param seq the seq of the command whose message was applied last
 * @param timeNs the timestamp of that command
 * @param isConsistent true if that message was the last of its command
 */
public record FeedPosition(long nextNumber, long seq, long timeNs, boolean isConsistent) {
    static FeedPosition read(Wire.Reader in) {
        return new FeedPosition(in.number(), in.number(), in.number(), in.flag());
    }
}
