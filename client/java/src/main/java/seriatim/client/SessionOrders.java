package seriatim.client;

import java.util.List;

/**
 * A session's live orders after one of its events.
 *
 * @param orders the orders, oldest first
 * @param lastEvent the number of the last event that they reflect
 */
public record SessionOrders(List<LiveOrder> orders, long lastEvent) {
    static SessionOrders read(Wire.Reader in) {
        return new SessionOrders(in.list(LiveOrder::read), in.number());
    }
}
