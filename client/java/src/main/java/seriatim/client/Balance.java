package seriatim.client;

import java.math.BigDecimal;

/**
 * The balance of one wallet, in whole assets.
 *
 * @param account the account, as given in orders
 * @param asset the asset's name
 * @param total the total
 * @param held the part of it that is reserved for live orders and pending withdrawals
 */
public record Balance(int account, String asset, BigDecimal total, BigDecimal held) {
    static Balance read(Wire.Reader in) {
        return new Balance(in.integer(), in.text(), new BigDecimal(in.text()), new BigDecimal(in.text()));
    }
}
