package seriatim.client;

import seriatim.messages.ReduceOrderEncoder;

/** Reduces the open quantity of a live order, which keeps its priority. */
public final class ReduceOrder extends OrderCommand {
    /** Creates the command. The setters describe its fields. */
    public ReduceOrder(long origClOrdId, long quantity) {
        super(ReduceOrderEncoder.TEMPLATE_ID);
        origClOrdId(origClOrdId).quantity(quantity);
    }

    /** Sets the client order id of the live order. */
    public ReduceOrder origClOrdId(long origClOrdId) {
        row.putLong(ORIG_CL_ORD_ID, origClOrdId);
        return this;
    }

    /** Sets the size of the reduction. */
    public ReduceOrder quantity(long quantity) {
        row.putLong(QUANTITY, quantity);
        return this;
    }
}
