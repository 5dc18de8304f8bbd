package seriatim.client;

/**
 * The last event of its session that a program has, together with all before it.
 *
 * @param number the event's number in its session; 0 before the first
 * @param epoch the log's epoch at that time if it was {@code relaxed}; otherwise 0
 */
public record LastEvent(long number, int epoch) {}
