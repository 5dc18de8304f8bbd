package seriatim.client;

/**
 * The public view of a resting order.
 *
 * @param orderId the venue's id
 * @param price the price
 * @param shown the displayed quantity
 */
public record RestingOrder(long orderId, long price, long shown) {
    static RestingOrder read(Wire.Reader in) {
        return new RestingOrder(in.number(), in.number(), in.number());
    }
}
