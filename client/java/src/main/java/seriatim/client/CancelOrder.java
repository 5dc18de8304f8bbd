package seriatim.client;

import seriatim.messages.CancelOrderEncoder;

/** Cancels a live order. */
public final class CancelOrder extends OrderCommand {
    /** Creates the command. The setters describe its fields. */
    public CancelOrder(long origClOrdId) {
        super(CancelOrderEncoder.TEMPLATE_ID);
        origClOrdId(origClOrdId);
    }

    /** Sets the client order id of the live order. */
    public CancelOrder origClOrdId(long origClOrdId) {
        row.putLong(ORIG_CL_ORD_ID, origClOrdId);
        return this;
    }
}
