package seriatim.client;

import java.util.Arrays;
import seriatim.messages.AuctionResultDecoder;
import seriatim.messages.IndicativeDecoder;
import seriatim.messages.InstrumentListedDecoder;
import seriatim.messages.LevelChangedDecoder;
import seriatim.messages.MarketPhaseDecoder;
import seriatim.messages.OrderAddedDecoder;
import seriatim.messages.OrderDeletedDecoder;
import seriatim.messages.OrderExecutedDecoder;
import seriatim.messages.OrderReducedDecoder;
import seriatim.messages.OrderRefreshedDecoder;
import seriatim.messages.OrderReplacedDecoder;
import seriatim.messages.SnapshotPacketDecoder;
import seriatim.messages.StatisticsDecoder;
import seriatim.messages.TradeBrokenDecoder;
import seriatim.messages.TradedDecoder;

/** The kind of a market data update. Later releases may add kinds. */
public enum UpdateKind {
    /** A snapshot has replaced the instrument's book, and updates were missed. Discard any earlier state of it. */
    SNAPSHOT(SnapshotPacketDecoder.TEMPLATE_ID),
    /** An instrument was listed, with an empty book. */
    INSTRUMENT_LISTED(InstrumentListedDecoder.TEMPLATE_ID),
    /** An order has joined the back of the queue at its price. */
    ORDER_ADDED(OrderAddedDecoder.TEMPLATE_ID),
    /** A resting order has traded. */
    ORDER_EXECUTED(OrderExecutedDecoder.TEMPLATE_ID),
    /** An order displays less, and keeps its priority. */
    ORDER_REDUCED(OrderReducedDecoder.TEMPLATE_ID),
    /** An order has another price or quantity. */
    ORDER_REPLACED(OrderReplacedDecoder.TEMPLATE_ID),
    /** An iceberg shows its next slice. */
    ORDER_REFRESHED(OrderRefreshedDecoder.TEMPLATE_ID),
    /** An order has left the book. */
    ORDER_DELETED(OrderDeletedDecoder.TEMPLATE_ID),
    /** A level has other totals. */
    LEVEL_CHANGED(LevelChangedDecoder.TEMPLATE_ID),
    /** A trade has happened. */
    TRADED(TradedDecoder.TEMPLATE_ID),
    /** A trade was voided. */
    TRADE_BROKEN(TradeBrokenDecoder.TEMPLATE_ID),
    /** The trading phase has changed. */
    MARKET_PHASE(MarketPhaseDecoder.TEMPLATE_ID),
    /** An auction has ended. */
    AUCTION_RESULT(AuctionResultDecoder.TEMPLATE_ID),
    /** The indicative result of an auction has changed. */
    INDICATIVE(IndicativeDecoder.TEMPLATE_ID),
    /** The day's statistics have changed. */
    STATISTICS(StatisticsDecoder.TEMPLATE_ID),
    /** An update of a later release. */
    UNKNOWN(0);

    private static final UpdateKind[] BY_TEMPLATE_ID = new UpdateKind[256];

    static {
        Arrays.fill(BY_TEMPLATE_ID, UNKNOWN);
        for (UpdateKind kind : values()) {
            BY_TEMPLATE_ID[kind.templateId] = kind;
        }
    }

    private final int templateId;

    UpdateKind(int templateId) {
        this.templateId = templateId;
    }

    static UpdateKind of(short templateId) {
        return BY_TEMPLATE_ID[templateId];
    }
}
