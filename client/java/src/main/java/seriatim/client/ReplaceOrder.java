package seriatim.client;

import seriatim.messages.ReplaceOrderEncoder;

/** Changes a live order. It keeps its priority only at the same price, and if the quantity does not rise. */
public final class ReplaceOrder extends OrderCommand {
    /** Creates the command. The setters describe its fields. */
    public ReplaceOrder(long clOrdId, long origClOrdId, long quantity, long price) {
        super(ReplaceOrderEncoder.TEMPLATE_ID);
        clOrdId(clOrdId).origClOrdId(origClOrdId).quantity(quantity).price(price);
    }

    /** Sets the new client order id, which may equal the old one. */
    public ReplaceOrder clOrdId(long clOrdId) {
        row.putLong(CL_ORD_ID, clOrdId);
        return this;
    }

    /** Sets the client order id of the live order. */
    public ReplaceOrder origClOrdId(long origClOrdId) {
        row.putLong(ORIG_CL_ORD_ID, origClOrdId);
        return this;
    }

    /** Sets the new total, including fills. */
    public ReplaceOrder quantity(long quantity) {
        row.putLong(QUANTITY, quantity);
        return this;
    }

    /** Sets the new price. */
    public ReplaceOrder price(long price) {
        row.putLong(PRICE, price);
        return this;
    }
}
