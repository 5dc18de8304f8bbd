package seriatim.client;

import java.lang.ref.Reference;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import seriatim.client.Calls.Call;

/**
 * One session on a venue: it sends commands and receives events. Any number of threads may use it.
 *
 * <p>It numbers its commands and resends the unacknowledged ones after a reconnect, so that each is executed exactly
 * once. Commands are sent in the order of the calls, whichever methods those are.
 *
 * <p>A method whose name ends in {@code Async} never waits, and its future needs no thread. Callbacks run in order on a
 * thread of the library, and another takes over if one blocks. Cancelling a future or interrupting a blocked call does
 * not recall a command that was sent: {@link #poll} then returns its events.
 *
 * <p>{@link #send}, {@link #poll} and {@link #await} allocate nothing while the session is connected.
 */
public final class Client implements AutoCloseable {
    private final Session session;
    private final Calls calls;
    private final int id;

    private Client(byte[] settings) {
        session = new Session(settings);
        id = session.id(session.address);
        Calls own = new Calls(session);
        calls = own;
        Native.CLEANER.register(this, () -> Threads.POOL.execute(() -> closeQuietly(own)));
    }

    /** Connects and logs on. */
    public static Client connect(Config config) throws InterruptedException {
        return open(config, null);
    }

    /**
     * Like {@link #connect}, as the successor of the client with this {@link #instance} on {@link Config#session}.
     *
     * @throws SeriatimException.LogonRefused if the venue has another journal, or another client has logged on since
     */
    public static Client resume(Config config, long instance) throws InterruptedException {
        return open(config, instance);
    }

    private static Client open(Config config, Long instance) throws InterruptedException {
        byte[] settings = config.settings.encode().optional(instance, Wire.Writer::number).toArray();
        return Threads.open(() -> new Client(settings), Client::close);
    }

    /** Returns the session's id. */
    public int session() {
        return id;
    }

    /** Returns the random number that identifies this client; see {@link #resume}. */
    public long instance() {
        return session.instance(session.address);
    }

    /**
     * Returns the last event up to which the program has every event; see {@link Config#lastEvent}. The events of a
     * future count once it completes.
     */
    public LastEvent lastEvent() {
        Wire.Reader in = new Wire.Reader(session.lastEvent(session.address));
        return new LastEvent(in.number(), in.integer());
    }

    /**
     * Sends a command, and returns the events of its response. A reject is an event, not an error. All other events are
     * kept for {@link #poll}.
     */
    public List<Event> call(Command command) throws InterruptedException {
        return uninterrupted().startCall(command).await();
    }

    /** Like {@link #call}, with a future. */
    public CompletableFuture<List<Event>> callAsync(Command command) {
        return startCall(command).future();
    }

    /**
     * Sends a command, and returns the number that its events carry. It waits only for a reconnect, or while the window
     * is full; polling frees the window.
     */
    public long submit(Command command) throws InterruptedException {
        return uninterrupted().start(command.write(named("submit")), Client::number).await();
    }

    /**
     * Sends a buffer's unsent commands until the window is full or the venue throttles the session, and returns their
     * count. Poll before sending the rest. It waits only for a reconnect, and for the commands of earlier calls.
     */
    public int send(CommandBuffer commands) throws InterruptedException {
        int count;
        while ((count = session.send(session.address, commands.rows, commands.sent, commands.size)) < 0) {
            start(named("turn"), Function.identity()).await();
        }
        commands.sent += count;
        Reference.reachabilityFence(this);
        return count;
    }

    /**
     * Replaces a buffer's events with those that have arrived, and returns their count. It never waits. When there are
     * none, it throws the error of a session that has failed or is closed.
     */
    public int poll(EventBuffer events) {
        events.size = 0;
        events.size = session.poll(session.address, events.rows);
        Reference.reachabilityFence(this);
        return events.size;
    }

    /**
     * Waits until {@link #poll} has events, and returns true. Returns false after the timeout, or when a throttled
     * session may send again. It notices an interrupt within 0.1 s.
     */
    public boolean await(Duration timeout) throws InterruptedException {
        boolean hasEvents = uninterrupted().session.await(session.address, Native.nanoseconds(timeout));
        Reference.reachabilityFence(this);
        return hasEvents;
    }

    /**
     * Queries the outcome of a command after {@link SeriatimException.OutcomeUnknown}; see {@link Event#outcome}. The
     * result is final: a command that is not executed by then never will be.
     */
    public Event outcome(long number) throws InterruptedException {
        return uninterrupted().startOutcome(number).await();
    }

    /** Like {@link #outcome}, with a future. */
    public CompletableFuture<Event> outcomeAsync(long number) {
        return startOutcome(number).future();
    }

    /** Publishes a message, waits for its ack, and returns its seq. */
    public long publish(String topic, byte[] payload) throws InterruptedException {
        return publish(topic, payload, null);
    }

    /**
     * Publishes a message under a key, which may be null. If the session has already published it under that key, it
     * returns the first seq instead.
     */
    public long publish(String topic, byte[] payload, Key key) throws InterruptedException {
        return uninterrupted().startPublish(topic, payload, key).await();
    }

    /** Like {@link #publish(String, byte[])}, with a future. */
    public CompletableFuture<Long> publishAsync(String topic, byte[] payload) {
        return publishAsync(topic, payload, null);
    }

    /** Like {@link #publish(String, byte[], Key)}, with a future. */
    public CompletableFuture<Long> publishAsync(String topic, byte[] payload, Key key) {
        return startPublish(topic, payload, key).future();
    }

    /**
     * Publishes messages in order without waiting for each ack, then waits for all. Returns the last seq, or 0 if there
     * are no payloads. A batch is not atomic. Repeated with the same key and payloads, it publishes only the messages
     * that the log lacks. The key may be null.
     *
     * @throws SeriatimException.PublishIncomplete if the batch has stopped
     */
    public long publishMany(String topic, List<byte[]> payloads, Key key) throws InterruptedException {
        return uninterrupted().startPublishMany(topic, payloads, key).await();
    }

    /** Like {@link #publishMany}, with a future. */
    public CompletableFuture<Long> publishManyAsync(String topic, List<byte[]> payloads, Key key) {
        return startPublishMany(topic, payloads, key).future();
    }

    /**
     * Publishes a message, and returns the first reply to it. The key may be null. Repeated with the same key in the
     * same session, it publishes nothing and returns the reply to the first request.
     *
     * @throws SeriatimException.NoResponse if there is no reply within the timeout, which starts at the ack
     */
    public Message request(String topic, byte[] payload, Key key, Duration timeout) throws InterruptedException {
        return uninterrupted().startRequest(topic, payload, key, timeout).await();
    }

    /** Like {@link #request}, with a future. */
    public CompletableFuture<Message> requestAsync(String topic, byte[] payload, Key key, Duration timeout) {
        return startRequest(topic, payload, key, timeout).future();
    }

    /** Returns the session's live orders from a recorder, as of this client's last event or a later one. */
    public SessionOrders orders() throws InterruptedException {
        return uninterrupted().startOrders().await();
    }

    /** Like {@link #orders}, with a future. */
    public CompletableFuture<SessionOrders> ordersAsync() {
        return startOrders().future();
    }

    /** Returns all instruments from a recorder, each followed by those that have replaced it. */
    public List<Listing> instruments() throws InterruptedException {
        return uninterrupted().startInstruments().await();
    }

    /** Like {@link #instruments}, with a future. */
    public CompletableFuture<List<Listing>> instrumentsAsync() {
        return startInstruments().future();
    }

    /** Returns the wallets of the session's owner from a recorder, after all that the venue has acknowledged. */
    public List<Balance> balances() throws InterruptedException {
        return uninterrupted().startBalances().await();
    }

    /** Like {@link #balances}, with a future. */
    public CompletableFuture<List<Balance>> balancesAsync() {
        return startBalances().future();
    }

    /**
     * Returns a receiver of the publishers that the members of this client's cluster advertise. It follows their
     * changes while the client is open. The settings name no publishers; the driver is by default the client's.
     */
    public Receiver receiver(ReceiverConfig config) throws InterruptedException {
        byte[] settings = config.settings.encode().toArray();
        return Threads.open(() -> new Receiver(session.receiver(session.address, settings), this), Receiver::close);
    }

    /**
     * Waits until the node has all commands that were sent, disconnects, and completes all futures. Calls that have not
     * sent their command fail. The session and its orders remain, and {@link #poll} still returns the events that have
     * arrived. Any thread or callback may close a client, any number of times. An interrupt does not end the wait.
     *
     * @throws SeriatimException.OutcomeUnknown after disconnecting, if commands are unconfirmed after the timeout
     */
    @Override
    public void close() {
        calls.close();
        Reference.reachabilityFence(this);
    }

    private Call<List<Event>> startCall(Command command) {
        return start(command.write(named("call")), Event::listOf);
    }

    private Call<Event> startOutcome(long number) {
        return start(named("outcome").number(number), rows -> Event.listOf(rows).get(0));
    }

    private Call<Long> startPublish(String topic, byte[] payload, Key key) {
        return start(named("publish").text(topic).optional(key, Key::write).bytes(payload), Client::number);
    }

    private Call<Long> startPublishMany(String topic, List<byte[]> payloads, Key key) {
        Wire.Writer arguments = named("publishMany").text(topic).optional(key, Key::write);
        return start(arguments.list(payloads, Wire.Writer::bytes), Client::number);
    }

    private Call<Message> startRequest(String topic, byte[] payload, Key key, Duration timeout) {
        Wire.Writer arguments = named("request").number(Native.nanoseconds(timeout)).text(topic);
        return start(arguments.optional(key, Key::write).bytes(payload), reply -> Message.read(new Wire.Reader(reply)));
    }

    private Call<SessionOrders> startOrders() {
        return startQuery("orders", table -> SessionOrders.read(new Wire.Reader(table)));
    }

    private Call<List<Listing>> startInstruments() {
        return startQuery("instruments", table -> new Wire.Reader(table).list(Listing::read));
    }

    private Call<List<Balance>> startBalances() {
        return startQuery("balances", table -> new Wire.Reader(table).list(Balance::read));
    }

    private <T> Call<T> start(Wire.Writer arguments, Function<byte[], T> decode) {
        return calls.start(this, false, arguments, decode);
    }

    private <T> Call<T> startQuery(String name, Function<byte[], T> decode) {
        return calls.start(this, true, named(name), decode);
    }

    /** Returns this client, unless the thread is interrupted. A blocking call then sends nothing. */
    private Client uninterrupted() throws InterruptedException {
        Threads.checkInterrupt();
        return this;
    }

    private static Wire.Writer named(String call) {
        return new Wire.Writer().text(call);
    }

    private static long number(byte[] result) {
        return Wire.wrap(result).getLong();
    }

    /** Closes a forgotten client, which has nobody to report to. */
    private static void closeQuietly(Calls calls) {
        try {
            calls.close();
        } catch (SeriatimException unreported) {
            System.Logger logger = System.getLogger("seriatim.client");
            logger.log(System.Logger.Level.WARNING, "a client was not closed, and closing it has failed", unreported);
        }
    }
}
