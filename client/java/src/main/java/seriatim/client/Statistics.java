package seriatim.client;

/**
 * An instrument's statistics for the day so far. A price is {@link Event#NO_PRICE} before the first trade.
 *
 * @param open the first price
 * @param high the highest price
 * @param low the lowest price
 * @param last the last price, possibly from an earlier day
 * @param volume the traded quantity
 * @param trades the number of trades
 */
public record Statistics(long open, long high, long low, long last, long volume, long trades) {
    static Statistics read(Wire.Reader in) {
        return new Statistics(in.number(), in.number(), in.number(), in.number(), in.number(), in.number());
    }
}
