package seriatim.client;

/**
 * The indicative result of an auction.
 *
 * @param price the price
 * @param volume the quantity that would trade
 * @param surplus the imbalance at that price: positive for buys, negative for sells
 */
public record Indication(long price, long volume, long surplus) {
    static Indication read(Wire.Reader in) {
        return new Indication(in.number(), in.number(), in.number());
    }
}
