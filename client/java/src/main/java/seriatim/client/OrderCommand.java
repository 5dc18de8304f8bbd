package seriatim.client;

import java.nio.ByteBuffer;

/**
 * A command that enters, changes or cancels orders. It is mutable, so that a program can reuse it without allocating,
 * and is for one thread at a time.
 */
public abstract sealed class OrderCommand extends Command
        permits NewOrder, CancelOrder, ReduceOrder, ReplaceOrder, MassCancel {
    static final int BYTES = (int) Native.constant("command");
    static final int KIND = Native.offset("command.plain.kind", 1);
    static final int SIDE = Native.offset("command.plain.side", 1);
    static final int INSTRUMENT = Native.offset("command.plain.instrument", 4);
    static final int ACCOUNT = Native.offset("command.plain.account", 4);
    static final int CL_ORD_ID = Native.offset("command.plain.cl_ord_id", 8);
    static final int ORIG_CL_ORD_ID = Native.offset("command.plain.orig_cl_ord_id", 8);
    static final int PRICE = Native.offset("command.plain.price", 8);
    static final int QUANTITY = Native.offset("command.plain.quantity", 8);
    static final int IS_EXTENDED = Native.offset("command.is_extended", 1);

    /** A {@code Row} of {@code native/src/command.rs}. */
    final ByteBuffer row = Wire.wrap(new byte[BYTES]);

    OrderCommand(int templateId) {
        row.put(KIND, (byte) templateId);
    }

    @Override
    final Wire.Writer write(Wire.Writer out) {
        return out.flag(true).bytes(row.array());
    }
}
