import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.OptionalLong;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import seriatim.client.*;
import seriatim.client.SeriatimException.*;
import seriatim.messages.FollowEnd;
import seriatim.messages.OrdType;
import seriatim.messages.Side;
import seriatim.messages.TimeInForce;

/** The Java half of test_java_reading.py. */
public final class Reading extends Scenario {
    private static final Duration BRIEF = Duration.ofMillis(150);

    public static void main(String[] arguments) throws Throwable {
        new Reading().run(arguments);
    }

    private static byte[] bytes(Object value) {
        return value.toString().getBytes(UTF_8);
    }

    private static String text(Message message) {
        return new String(message.payload(), UTF_8);
    }

    private String first(Start start, String... topics) throws InterruptedException {
        try (Subscription subscription = Subscription.open(config(), start, topics)) {
            return text(subscription.receive(TIMEOUT));
        }
    }

    void everyReaderLearnsOfARestore() throws Exception {
        try (Client client = connect()) {
            client.publish("news", bytes("kept"));
            ask("back up");
            client.publish("news", bytes("lost"));
            try (Subscription running = Subscription.open(config(), Start.NOW, "news")) {
                Start stored = Start.position(running.position().orElseThrow());
                assert !running.position().orElseThrow().journal().equals(new UUID(0, 0));
                ask("restore");
                fails(Rewound.class, "were lost", () -> running.receive(TIMEOUT));
                fails(Rewound.class, "were lost", () -> first(stored, "news"));
            }
            fails(Restored.class, "backup", () -> client.await(TIMEOUT));
            fails(Restored.class, "backup", () -> client.poll(new EventBuffer(1)));
            fails(Restored.class, "backup", () -> client.call(bid(1)));
            fails(Restored.class, "backup", client::orders);
        }
    }

    void theLastEventCountsOnlyCompletedFutures() throws Exception {
        try (Client client = connect()) {
            long first = client.lastEvent().number();
            List<CompletableFuture<Long>> futures = new ArrayList<>();
            for (int index = 0; index < 200; index++) {
                futures.add(client.publishAsync("slow", bytes(index)));
                futures.get(index).thenRun(() -> LockSupport.parkNanos(1_000_000));
            }
            while (!futures.stream().allMatch(CompletableFuture::isDone)) {
                long counted = client.lastEvent().number() - first;
                // A future counts just before it is done.
                assert counted <= futures.stream().filter(CompletableFuture::isDone).count() + 1 : counted;
            }
            equal(client.lastEvent().number() - first, 200);
        }
    }

    void anInstanceProvesAPosition() throws Exception {
        Client first = connect();
        first.publish("news", bytes("a"));
        first.close();
        Config stored = config().session(first.session()).lastEvent(first.lastEvent());
        try (Client second = Client.resume(stored, first.instance())) {
            equal(second.instance(), first.instance());
        }
        Client.connect(stored).close();
        fails(LogonRefused.class, "another client", () -> Client.resume(stored, first.instance()));
        fails(IllegalArgumentException.class, "session", () -> Client.resume(config(), first.instance()));
    }

    void aSubscriptionStartsWhereItIsAsked() throws Exception {
        String topic = "n\u00e9ws";
        try (Client client = connect()) {
            long[] seqs = {client.publish(topic, bytes("a")), client.publish("other", bytes("b")),
                client.publish(topic, bytes("c"))};
            fails(IllegalArgumentException.class, "surrogate", () -> client.publish("a\ud83d", bytes("d")));
            fails(IllegalArgumentException.class, "not -1", () -> Start.seq(-1));
            Subscription news = Subscription.open(config(), Start.BEGINNING, "unused", "\ud83d\ude00", topic);
            Message a = news.receive(TIMEOUT);
            equal(List.of(a.seq(), a.topic(), text(a), a.session(), a.user(), a.replyTo()),
                    List.of(seqs[0], topic, "a", client.session(), "operator", 0));
            LogPosition afterA = news.position().orElseThrow();
            Message c = news.receive(TIMEOUT);
            assert news.receive(BRIEF) == null && text(a).equals("a") && c.payloadBuffer().get() == 'c';
            interrupted("", () -> news.receive(TIMEOUT));
            endWait(thread -> news.close(), Closed.class, "subscription is closed", () -> news.receive(TIMEOUT));
            news.close();

            equal(first(Start.position(afterA), topic), "c");
            equal(first(Start.seq(seqs[0] + 1)), "b");
            equal(first(Start.timeNs(c.timeNs()), topic, "other"), "c");
            try (Subscription now = Subscription.open(config(), Start.NOW)) {
                client.publish(topic, bytes("d"));
                Message d = now.receive(TIMEOUT);
                equal(List.of(d.topic(), text(d)), List.of(topic, "d"));
            }
            equal(first(Start.position(news.position().orElseThrow()), topic), "d");
            System.out.println(afterA.journal().toString().replace("-", ""));
        }
        fails(IllegalArgumentException.class, "cannot subscribe", () -> first(Start.NOW, ""));
        fails(IllegalArgumentException.class, "first seq is 1", () -> first(Start.seq(0)));
        LogPosition foreign = new LogPosition(new UUID(1, 2), 1, 0, OptionalLong.empty());
        assert fails(ReadRefused.class, "", () -> first(Start.position(foreign))).reason() == FollowEnd.OtherJournal;
    }

    void pollingMessagesAllocatesNothing() throws Exception {
        List<byte[]> payloads = IntStream.range(0, 5_000).mapToObj(index -> {
            byte[] payload = new byte[index % 500 < 10 ? 16_000 : index % 7];
            Arrays.fill(payload, (byte) index);
            return payload;
        }).toList();
        MessageBuffer messages = new MessageBuffer(50);
        try (Client client = connect(); Subscription subscription = Subscription.open(config(), Start.NOW, "bulk")) {
            client.publishManyAsync("bulk", payloads, null);
            long before = 0;
            for (int received = 0; received < payloads.size(); ) {
                boolean isFirst = received == 0;
                assert subscription.poll(messages) > 0 || subscription.poll(messages, TIMEOUT) > 0;
                for (int index = 0; index < messages.size(); index++, received++) {
                    Message message = messages.get(index);
                    ByteBuffer payload = message.payloadBuffer();
                    assert message.topic().equals("bulk") && payload.remaining() == payloads.get(received).length;
                    while (payload.hasRemaining()) {
                        assert payload.get() == (byte) received;
                    }
                }
                if (isFirst) { // it has loaded the classes
                    Message last = messages.get(messages.size() - 1).copy();
                    assert Arrays.equals(last.payload(), payloads.get(received - 1));
                    before = allocatedBytes();
                }
            }
            assert subscription.poll(messages, BRIEF) == 0;
            equal(allocatedBytes() - before, 0);
        }
    }

    void readsRideThroughARestartOfTheRecorder() throws Exception {
        try (Client client = connect(); Subscription subscription = Subscription.open(config(), Start.NOW, "ride")) {
            CompletableFuture<List<Listing>> query = null;
            for (int number = 0; number < 300; number++) {
                client.publish("ride", bytes(number));
                if (number == 100) {
                    ask("kill");
                    query = client.instrumentsAsync();
                }
            }
            ask("start");
            for (int number = 0; number < 300; number++) {
                equal(text(subscription.receive(TIMEOUT)), number);
            }
            assert subscription.receive(BRIEF) == null && !get(query).isEmpty();
        }
    }

    void thousandsOfRequestsWaitAtOnce() throws Exception {
        try (Client client = connect()) {
            int before = threads();
            CompletableFuture<Message> ignored = client.requestAsync("nobody", bytes(0), null, Duration.ofDays(1));
            List<CompletableFuture<Message>> replies = IntStream.range(0, 3_000)
                    .mapToObj(number -> client.requestAsync("echo", bytes(number), null, TIMEOUT)).toList();
            fails(NoResponse.class, "in the log as seq", () -> client.request("nobody", bytes(0), null, BRIEF));
            interrupted("", () -> client.request("nobody", bytes(0), null, TIMEOUT));
            assert replies.stream().noneMatch(CompletableFuture::isDone) && threads() <= before + 3;
            ask("serve");
            for (int number = 0; number < replies.size(); number++) {
                equal(text(get(replies.get(number))), "echo " + number);
            }
            Message reply = client.request("echo", bytes("once"), Key.of("once"), TIMEOUT);
            Message again = client.request("echo", bytes("once"), Key.of("once"), TIMEOUT);
            assert reply.seq() == again.seq();
            assert reply.replyTo() == client.publish("echo", bytes("once"), Key.of("once"));
            fails(MessageRejected.class, "new key", () -> client.request("echo", bytes(2), Key.of("once"), TIMEOUT));
            fails(IllegalArgumentException.class, "topic", () -> client.requestAsync("", bytes(0), null, TIMEOUT));
            client.close();
            assert ignored.isDone();
            fails(Disconnected.class, "closed before the reply", ignored::get);
            fails(Closed.class, "", client::orders);
        }
    }

    void queriesReturnTheirTables() throws Exception {
        try (Client client = connect()) {
            NewOrder ask = NewOrder.limit(7, 20, Side.Sell, 5, 100).timeInForce(TimeInForce.GoodTillCancel);
            long orderId = client.call(ask).get(0).orderId();
            client.call(NewOrder.limit(8, 20, Side.Buy, 2, 100));
            SessionOrders live = client.orders();
            equal(live.orders(), List.of(new LiveOrder(orderId, 7, 20, 0, Side.Sell, OrdType.Limit,
                    TimeInForce.GoodTillCancel, 100, Event.NO_PRICE, 5, 2, 100.0)));
            equal(live.lastEvent(), 4);
            client.instruments().forEach(System.out::println);
            for (Balance it : get(client.balancesAsync())) {
                System.out.println(it.account() + " " + it.asset() + " " + it.total() + " " + it.held());
            }
            List<CompletableFuture<SessionOrders>> many =
                    IntStream.range(0, 200).mapToObj(index -> client.ordersAsync()).toList();
            many.get(150).cancel(false);
            for (CompletableFuture<SessionOrders> query : many) {
                assert query.isCancelled() || get(query).equals(live);
            }
        }
        try (Client client = Client.connect(config().recorders())) {
            fails(NoRecorder.class, "seriatim recorder", client::balances);
        }
    }

    private Receiver receiver(ReceiverConfig config) throws InterruptedException {
        return Receiver.connect(config.aeronDir(path("aeron_dir")));
    }

    /** Returns the updates until the books are current, and have all messages that Python has caused. */
    private static List<Update> readOn(Receiver receiver, String request) throws Exception {
        long next = Long.parseLong(ask(request));
        List<Update> all = new ArrayList<>();
        UpdateBuffer updates = new UpdateBuffer(7);
        while (receiver.poll(updates) > 0 || !receiver.isCurrent() || receiver.position().nextNumber() != next) {
            IntStream.range(0, updates.size()).forEach(index -> all.add(updates.get(index).copy()));
            assert updates.size() > 0 || receiver.await(TIMEOUT);
        }
        return all;
    }

    void aReceiverKeepsTheBook() throws Exception {
        try (Receiver receiver = receiver(new ReceiverConfig());
                Receiver hasty = receiver(new ReceiverConfig().gapMax(10))) {
            receiver.awaitCurrent(TIMEOUT);
            hasty.awaitCurrent(TIMEOUT);
            for (Update it : readOn(receiver, "trade through a restart")) {
                System.out.println(List.of(it.kind(), it.number(), it.seq(), it.timeNs(), it.orderId(), it.tradeId(),
                        it.price(), it.quantity(), it.left(), it.index(), it.instrument(), it.orders(),
                        it.side() == null ? 0 : it.side().value(), it.isEndOfEvent() ? 1 : 0));
            }
            assert readOn(hasty, "end").stream().anyMatch(it -> it.kind() == UpdateKind.SNAPSHOT);
            LevelBuffer levels = new LevelBuffer(1_000);
            for (Side side : List.of(Side.Buy, Side.Sell)) {
                System.out.println(IntStream.range(0, receiver.levels(1, side, levels))
                        .mapToObj(at -> List.of(levels.price(at), levels.quantity(at), levels.orders(at))).toList());
                System.out.println(receiver.orders(1, side).stream()
                        .map(it -> List.of(it.orderId(), it.price(), it.shown())).toList());
                equal(hasty.orders(1, side), receiver.orders(1, side));
            }
            assert receiver.levels(9, Side.Buy, levels) == 0 && receiver.levels(1, Side.NULL_VAL, levels) == 0;
            assert receiver.position().isConsistent() && receiver.livePublishers() == 1;
        }
    }

    void aReceiverAllocatesNothingAndKnowsItsState() throws Exception {
        ReceiverConfig invalid = new ReceiverConfig().publishers(new ReceiverConfig.Publisher("udp://nowhere", null));
        fails(IllegalArgumentException.class, "publishers has", () -> receiver(invalid));
        try (Client client = connect(); Receiver receiver = receiver(new ReceiverConfig())) {
            fails(IllegalArgumentException.class, "advertises no", () -> client.receiver(new ReceiverConfig()));
            assert !receiver.isCurrent();
            receiver.awaitCurrent(TIMEOUT);
            equal(receiver.find("OAK").orElseThrow().statistics().last(), Event.NO_PRICE);
            CommandBuffer commands = new CommandBuffer(1);
            UpdateBuffer updates = new UpdateBuffer(64);
            LevelBuffer bids = new LevelBuffer(3);
            NewOrder sell = NewOrder.market(0, 1, Side.Sell, 2);
            client.call(NewOrder.limit(1, 1, Side.Buy, 1_000, 100));
            long before = 0;
            for (int trades = 0; trades < 200; ) {
                before = trades == 1 ? allocatedBytes() : before;
                client.send(commands.clear().add(sell.clOrdId(2 + trades)));
                for (int wanted = trades + 1; trades < wanted; ) {
                    receiver.await(TIMEOUT);
                    for (int index = 0, count = receiver.poll(updates); index < count; index++) {
                        Update update = updates.get(index);
                        trades += update.kind() == UpdateKind.TRADED && update.side() == Side.Sell ? 1 : 0;
                    }
                }
                assert receiver.levels(1, Side.Buy, bids) == 1 && bids.price(0) == 100;
                assert receiver.isCurrent() || receiver.lagNs() > 0;
            }
            equal(allocatedBytes() - before, 0);
            readOn(receiver, "number");
            System.out.println(receiver.instruments());
            assert receiver.instrument(1).equals(receiver.find("OAK")) && receiver.find("ELM").isEmpty();

            ask("kill");
            while (receiver.poll(updates) > 0 || receiver.isCurrent()) {
                assert receiver.await(TIMEOUT);
            }
            fails(NotCurrent.class, "(waited 150ms)", () -> receiver.awaitCurrent(BRIEF));
            interrupted("", () -> receiver.awaitCurrent(TIMEOUT));
            endWait(thread -> receiver.close(), Closed.class, "receiver is closed", () -> receiver.await(TIMEOUT));
        }
    }

    void aClusterNamesItsRecordersAndPublishers() throws Exception {
        try (MediaDriver driver = MediaDriver.launch()) {
            Config config = new Config().aeronDir(driver.dir()).members(settings.get("member")).timeout(TIMEOUT);
            config = config.keyFile(path("key_file"));
            try (Client client = Client.connect(config);
                    Subscription subscription = Subscription.open(config, Start.NOW, "cluster");
                    Receiver receiver = client.receiver(new ReceiverConfig())) {
                for (int id = 1; id <= 2; id++) {
                    client.call(NewOrder.limit(id, 1, Side.Buy, 5, 100));
                    equal(client.publish("cluster", bytes(id)), subscription.receive(TIMEOUT).seq());
                    equal(client.orders().orders().size(), id);
                    while (receiver.poll(new UpdateBuffer(8)) > 0 || receiver.orders(1, Side.Buy).size() < id) {
                        assert receiver.orders(1, Side.Buy).size() == id || receiver.await(TIMEOUT);
                    }
                    ask(id == 1 ? "kill the leader" : "done");
                }
            }
        }
    }

    void printUpdateKinds() {
        Arrays.stream(UpdateKind.values()).forEach(System.out::println);
    }
}
