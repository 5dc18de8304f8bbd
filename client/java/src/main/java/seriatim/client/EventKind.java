package seriatim.client;

import java.util.Arrays;
import seriatim.messages.AcceptedDecoder;
import seriatim.messages.AcceptedExtendedDecoder;
import seriatim.messages.AdministeredDecoder;
import seriatim.messages.CancelledDecoder;
import seriatim.messages.EventsMissedDecoder;
import seriatim.messages.FilledDecoder;
import seriatim.messages.InstrumentDefinedDecoder;
import seriatim.messages.MassCancelledDecoder;
import seriatim.messages.OutcomeDecoder;
import seriatim.messages.PhaseChangedDecoder;
import seriatim.messages.ReducedDecoder;
import seriatim.messages.RefreshedDecoder;
import seriatim.messages.RejectedDecoder;
import seriatim.messages.ReplacedDecoder;
import seriatim.messages.SessionClosedDecoder;
import seriatim.messages.TradeBustedDecoder;
import seriatim.messages.TriggeredDecoder;
import seriatim.messages.UncrossedDecoder;

/** The kind of an event. Later releases may add kinds. */
public enum EventKind {
    /** The outcome of a resent or queried command. */
    OUTCOME(OutcomeDecoder.TEMPLATE_ID),
    /** An order without extended attributes was accepted. */
    ACCEPTED(AcceptedDecoder.TEMPLATE_ID),
    /** A command was rejected, and changed nothing. */
    REJECTED(RejectedDecoder.TEMPLATE_ID),
    /** An order has traded. */
    FILLED(FilledDecoder.TEMPLATE_ID),
    /** An order's quantity was reduced. */
    REDUCED(ReducedDecoder.TEMPLATE_ID),
    /** An order was cancelled. */
    CANCELLED(CancelledDecoder.TEMPLATE_ID),
    /** An order's price or quantity was changed. */
    REPLACED(ReplacedDecoder.TEMPLATE_ID),
    /** The response to a mass cancel. Its quantity is the number of orders. */
    MASS_CANCELLED(MassCancelledDecoder.TEMPLATE_ID),
    /** The logon has ended. */
    SESSION_CLOSED(SessionClosedDecoder.TEMPLATE_ID),
    /** An instrument was defined. */
    INSTRUMENT_DEFINED(InstrumentDefinedDecoder.TEMPLATE_ID),
    /** An order with extended attributes was accepted. */
    ACCEPTED_EXTENDED(AcceptedExtendedDecoder.TEMPLATE_ID),
    /** A stop was triggered. */
    TRIGGERED(TriggeredDecoder.TEMPLATE_ID),
    /** An iceberg shows its next slice. */
    REFRESHED(RefreshedDecoder.TEMPLATE_ID),
    /** A trading phase was set. */
    PHASE_CHANGED(PhaseChangedDecoder.TEMPLATE_ID),
    /** An auction has ended. */
    UNCROSSED(UncrossedDecoder.TEMPLATE_ID),
    /** A setting was changed, or a message was published. */
    ADMINISTERED(AdministeredDecoder.TEMPLATE_ID),
    /** A trade was voided. */
    TRADE_BUSTED(TradeBustedDecoder.TEMPLATE_ID),
    /** Events cannot be recovered. Its quantity is their number, or 0 if that is unknown. */
    EVENTS_MISSED(EventsMissedDecoder.TEMPLATE_ID),
    /** An event of a later release. */
    UNKNOWN(0);

    private static final EventKind[] BY_TEMPLATE_ID = new EventKind[256];

    static {
        Arrays.fill(BY_TEMPLATE_ID, UNKNOWN);
        for (EventKind kind : values()) {
            BY_TEMPLATE_ID[kind.templateId] = kind;
        }
    }

    private final int templateId;

    EventKind(int templateId) {
        this.templateId = templateId;
    }

    static EventKind of(short templateId) {
        return BY_TEMPLATE_ID[templateId];
    }
}
