package seriatim.client;

import seriatim.messages.MassCancelEncoder;
import seriatim.messages.OptionalSide;

/** Cancels the session's orders that match all its filters. */
public final class MassCancel extends OrderCommand {
    private static final int ALL_INSTRUMENTS = (int) Native.constant("ALL_INSTRUMENTS");

    /** Creates a command without filters, which cancels every order. */
    public MassCancel() {
        super(MassCancelEncoder.TEMPLATE_ID);
        instrument(ALL_INSTRUMENTS).side(OptionalSide.Both);
    }

    /** Cancels only in this instrument. */
    public MassCancel instrument(int instrument) {
        row.putInt(INSTRUMENT, instrument);
        return this;
    }

    /** Cancels only on this side. */
    public MassCancel side(OptionalSide side) {
        row.put(SIDE, (byte) side.value());
        return this;
    }

    /** Cancels only for this account. */
    public MassCancel account(int account) {
        row.putInt(ACCOUNT, account).put(IS_EXTENDED, (byte) 1);
        return this;
    }
}
