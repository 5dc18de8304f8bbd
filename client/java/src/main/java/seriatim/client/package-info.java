/**
 * The Java client of Seriatim. Start at {@link seriatim.client.Client}.
 *
 * <p>Prices are in ticks, quantities in lots, and times in nanoseconds since 1970. Ids are unsigned numbers in an
 * {@code int} or a {@code long}. An invalid argument or setting is an {@link java.lang.IllegalArgumentException}, and
 * every other error is a {@link seriatim.client.SeriatimException}.
 */
package seriatim.client;
