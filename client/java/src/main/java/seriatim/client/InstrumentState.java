package seriatim.client;

import java.math.BigDecimal;
import java.util.Optional;
import seriatim.messages.TradingPhase;

/**
 * An instrument as the market data feed shows it.
 *
 * @param id the id that orders name
 * @param symbol the symbol
 * @param tickSize the unit of prices
 * @param lotSize the unit of quantities
 * @param phase the trading phase
 * @param isRetired true if it was delisted, or continues under another id
 * @param predecessor its id before an amendment, or 0
 * @param statistics the statistics of the day so far
 * @param indication the indicative result of its auction
 */
public record InstrumentState(
        int id, String symbol, BigDecimal tickSize, BigDecimal lotSize, TradingPhase phase, boolean isRetired,
        int predecessor, Statistics statistics, Optional<Indication> indication) {
    static InstrumentState read(Wire.Reader in) {
        return new InstrumentState(
                in.integer(), in.text(), new BigDecimal(in.text()), new BigDecimal(in.text()),
                TradingPhase.get((short) in.number()), in.flag(), in.integer(), Statistics.read(in),
                in.optional(Indication::read));
    }
}
