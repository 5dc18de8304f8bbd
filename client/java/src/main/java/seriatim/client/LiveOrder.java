package seriatim.client;

import seriatim.messages.OrdType;
import seriatim.messages.Side;
import seriatim.messages.TimeInForce;

/**
 * A live order of a session.
 *
 * @param orderId the venue's id
 * @param clOrdId the client order id
 * @param instrument the instrument's id
 * @param account the account
 * @param side the side
 * @param ordType the order's type
 * @param timeInForce the time in force
 * @param price the limit price, or {@link Event#NO_PRICE}
 * @param stopPrice the stop price until the order is triggered, or {@link Event#NO_PRICE}
 * @param quantity the total, including fills
 * @param filled the filled quantity
 * @param averagePrice the average price of the fills, or 0
 */
public record LiveOrder(
        long orderId, long clOrdId, int instrument, int account, Side side, OrdType ordType, TimeInForce timeInForce,
        long price, long stopPrice, long quantity, long filled, double averagePrice) {
    static LiveOrder read(Wire.Reader in) {
        return new LiveOrder(
                in.number(), in.number(), in.integer(), in.integer(), Side.get((short) in.number()),
                OrdType.get((short) in.number()), TimeInForce.get((short) in.number()), in.number(), in.number(),
                in.number(), in.number(), Double.longBitsToDouble(in.number()));
    }
}
