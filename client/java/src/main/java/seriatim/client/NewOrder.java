package seriatim.client;

import seriatim.messages.NewOrderEncoder;
import seriatim.messages.OrdType;
import seriatim.messages.SelfTradePrevention;
import seriatim.messages.Side;
import seriatim.messages.TimeInForce;

/** A new order. The venue checks its fields, and responds to an invalid one with a reject. */
public final class NewOrder extends OrderCommand {
    private static final int ORD_TYPE = Native.offset("command.plain.ord_type", 1);
    private static final int TIME_IN_FORCE = Native.offset("command.plain.time_in_force", 1);
    private static final int STOP_PRICE = Native.offset("command.stop_price", 8);
    private static final int DISPLAY_QUANTITY = Native.offset("command.display_quantity", 8);
    private static final int MINIMUM_QUANTITY = Native.offset("command.minimum_quantity", 8);
    private static final int EXPIRE_TIME_NS = Native.offset("command.expire_time_ns", 8);
    private static final int SELF_TRADE_GROUP = Native.offset("command.self_trade_group", 4);
    private static final int SELF_TRADE_PREVENTION = Native.offset("command.self_trade_prevention", 1);
    private static final int INSTRUCTIONS = Native.offset("command.instructions", 1);
    private static final long ABSENT = Native.constant("ABSENT");

    private NewOrder() {
        super(NewOrderEncoder.TEMPLATE_ID);
        row.putLong(STOP_PRICE, ABSENT).putLong(DISPLAY_QUANTITY, ABSENT);
        row.putLong(MINIMUM_QUANTITY, ABSENT).putLong(EXPIRE_TIME_NS, ABSENT);
        row.put(SELF_TRADE_PREVENTION, (byte) SelfTradePrevention.None.value());
    }

    /** Returns a limit order for the day. */
    public static NewOrder limit(long clOrdId, int instrument, Side side, long quantity, long price) {
        NewOrder order = new NewOrder().ordType(OrdType.Limit).timeInForce(TimeInForce.Day);
        return order.clOrdId(clOrdId).instrument(instrument).side(side).quantity(quantity).price(price);
    }

    /** Returns a market order, whose remainder is cancelled. */
    public static NewOrder market(long clOrdId, int instrument, Side side, long quantity) {
        NewOrder order = limit(clOrdId, instrument, side, quantity, Event.NO_PRICE);
        return order.ordType(OrdType.Market).timeInForce(TimeInForce.ImmediateOrCancel);
    }

    /** Sets the client order id, which must be unique among the session's live orders. */
    public NewOrder clOrdId(long clOrdId) {
        row.putLong(CL_ORD_ID, clOrdId);
        return this;
    }

    /** Sets the instrument's id. */
    public NewOrder instrument(int instrument) {
        row.putInt(INSTRUMENT, instrument);
        return this;
    }

    /** Sets the side. */
    public NewOrder side(Side side) {
        row.put(SIDE, (byte) side.value());
        return this;
    }

    /** Sets the quantity. */
    public NewOrder quantity(long quantity) {
        row.putLong(QUANTITY, quantity);
        return this;
    }

    /** Sets the limit price, or {@link Event#NO_PRICE}. */
    public NewOrder price(long price) {
        row.putLong(PRICE, price);
        return this;
    }

    /** Sets the order's type. */
    public NewOrder ordType(OrdType ordType) {
        row.put(ORD_TYPE, (byte) ordType.value());
        return this;
    }

    /** Sets the time in force. */
    public NewOrder timeInForce(TimeInForce timeInForce) {
        row.put(TIME_IN_FORCE, (byte) timeInForce.value());
        return this;
    }

    /** Sets the account, which events echo; by default 0. */
    public NewOrder account(int account) {
        row.putInt(ACCOUNT, account);
        return this;
    }

    /** Sets the stop price of a stop or stop-limit order. */
    public NewOrder stopPrice(long stopPrice) {
        row.putLong(STOP_PRICE, stopPrice);
        return extended();
    }

    /** Makes the order an iceberg with slices of this size. */
    public NewOrder displayQuantity(long displayQuantity) {
        row.putLong(DISPLAY_QUANTITY, displayQuantity);
        return extended();
    }

    /** Sets the quantity that must trade on arrival. */
    public NewOrder minimumQuantity(long minimumQuantity) {
        row.putLong(MINIMUM_QUANTITY, minimumQuantity);
        return extended();
    }

    /** Sets the time at which a good-till-date order expires. */
    public NewOrder expireTimeNs(long expireTimeNs) {
        row.putLong(EXPIRE_TIME_NS, expireTimeNs);
        return extended();
    }

    /** Sets whether the order is rejected if it would trade on entry. */
    public NewOrder postOnly(boolean postOnly) {
        row.put(INSTRUCTIONS, postOnly ? Event.POST_ONLY : 0);
        return extended();
    }

    /** Sets the action on a trade with an order of the same group. */
    public NewOrder selfTradePrevention(SelfTradePrevention action, int group) {
        row.put(SELF_TRADE_PREVENTION, (byte) action.value()).putInt(SELF_TRADE_GROUP, group);
        return extended();
    }

    private NewOrder extended() {
        row.put(IS_EXTENDED, (byte) 1);
        return this;
    }
}
