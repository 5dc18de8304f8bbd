package seriatim.client;

import java.math.BigDecimal;
import seriatim.messages.TradingPhase;

/**
 * An instrument as a recorder reports it.
 *
 * @param id the id that orders name
 * @param symbol the symbol
 * @param tickSize the unit of prices
 * @param lotSize the unit of quantities
 * @param phase the trading phase
 * @param isListed false once it is delisted, or replaced by its successor
 * @param successor the id that has replaced this one, or 0
 * @param quantityMin the least quantity of an order, or 0
 * @param valueMin the least value of an order in ticks times lots, or 0
 */
public record Listing(
        int id, String symbol, BigDecimal tickSize, BigDecimal lotSize, TradingPhase phase, boolean isListed,
        int successor, long quantityMin, long valueMin) {
    static Listing read(Wire.Reader in) {
        return new Listing(
                in.integer(), in.text(), new BigDecimal(in.text()), new BigDecimal(in.text()),
                TradingPhase.get((short) in.number()), in.flag(), in.integer(), in.number(), in.number());
    }
}
