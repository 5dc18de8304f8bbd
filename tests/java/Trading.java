import static java.nio.charset.StandardCharsets.UTF_8;
import static seriatim.client.EventKind.ACCEPTED;
import static seriatim.client.EventKind.ACCEPTED_EXTENDED;
import static seriatim.client.EventKind.FILLED;

import java.lang.ref.WeakReference;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import seriatim.client.*;
import seriatim.client.SeriatimException.*;
import seriatim.messages.CancelOrderEncoder;
import seriatim.messages.CancelReason;
import seriatim.messages.OptionalSide;
import seriatim.messages.OrdType;
import seriatim.messages.OutcomeKind;
import seriatim.messages.RefusalReason;
import seriatim.messages.RejectReason;
import seriatim.messages.SelfTradePrevention;
import seriatim.messages.Side;
import seriatim.messages.TimeInForce;

/** The Java half of test_java_trading.py. */
public final class Trading extends Scenario {
    /** More commands than a session's window holds. */
    private static final int BEYOND_WINDOW = 70_000;

    public static void main(String[] arguments) throws Throwable {
        new Trading().run(arguments);
    }

    void everyCommandAndFieldArrives() throws Exception {
        try (Client seller = connect(); Client buyer = connect()) {
            long big = -2; // 2^64 - 2
            NewOrder ask = NewOrder.limit(big, 1, Side.Sell, 10, 100).timeInForce(TimeInForce.GoodTillCancel);
            Event accepted = seller.call(ask.account(7)).get(0);
            equal(List.of(accepted.kind(), accepted.number(), accepted.clOrdId(), accepted.instrument(),
                    accepted.side(), accepted.quantity(), accepted.price(), accepted.account(), accepted.ordType(),
                    accepted.timeInForce()), "[ACCEPTED, 1, -2, 1, Sell, 10, 100, 7, Limit, GoodTillCancel]");
            assert accepted.session() == seller.session() && accepted.isLast() && !accepted.isRepeated();
            assert Math.abs(accepted.timeNs() / 1e6 - System.currentTimeMillis()) < 600_000;

            List<Event> bought = buyer.call(NewOrder.market(1, 1, Side.Buy, 4));
            Event taker = bought.get(1);
            Event maker = receive(seller, 1).get(0);
            assert bought.get(0).price() == Event.NO_PRICE && !bought.get(0).isLast() && taker.index() > 0;
            equal(List.of(taker.kind(), taker.liquidity(), taker.leaves(), taker.price()), "[FILLED, Removed, 0, 100]");
            equal(List.of(maker.liquidity(), maker.leaves(), maker.quantity(), maker.number()), "[Added, 6, 4, 0]");
            assert maker.tradeId() == taker.tradeId() && maker.tradeId() != 0 && maker.origClOrdId() == 0;
            assert maker.orderId() == accepted.orderId() && maker.seq() > accepted.seq() && maker.fee() == null;

            Event reduced = seller.call(new ReduceOrder(big, 1)).get(0);
            equal(List.of(reduced.kind(), reduced.quantity(), reduced.leaves()), "[REDUCED, 1, 5]");
            Event replaced = seller.call(new ReplaceOrder(5, big, 8, 100)).get(0);
            equal(List.of(replaced.clOrdId(), replaced.origClOrdId(), replaced.leaves(), replaced.isPriorityKept()),
                    "[5, -2, 4, true]");
            assert seller.call(new CancelOrder(5)).get(0).cancelReason() == CancelReason.Requested;
            Event rejected = seller.call(new CancelOrder(5)).get(0);
            assert rejected.rejectReason() == RejectReason.UnknownOrder && rejected.cancelReason() == null;
            assert rejected.templateId() == CancelOrderEncoder.TEMPLATE_ID && accepted.rejectReason() == null;
        }
    }

    void attributesAndFiltersArrive() throws Exception {
        try (Client client = connect()) {
            long expiry = (System.currentTimeMillis() + 3_600_000) * 1_000_000;
            NewOrder iceberg = bid(1).quantity(9).displayQuantity(3).postOnly(true).account(1);
            iceberg.timeInForce(TimeInForce.GoodTillDate).expireTimeNs(expiry);
            Event event = client.call(iceberg.selfTradePrevention(SelfTradePrevention.CancelBoth, 12)).get(0);
            equal(List.of(event.kind(), event.displayQuantity(), event.isPostOnly(), event.selfTradePrevention(),
                    event.selfTradeGroup(), event.expireTimeNs()),
                    List.of(ACCEPTED_EXTENDED, 3, true, "CancelBoth", 12, expiry));
            event = client.call(bid(2).ordType(OrdType.StopLimit).stopPrice(105).account(2)).get(0);
            assert event.stopPrice() == 105 && !event.isPostOnly() : event;
            NewOrder immediate = bid(3).quantity(5).timeInForce(TimeInForce.ImmediateOrCancel);
            event = client.call(immediate.minimumQuantity(2)).get(0);
            assert event.minimumQuantity() == 2 : event;
            equal(kinds(client.call(bid(4).postOnly(false))), List.of(ACCEPTED));

            List<MassCancel> filters = List.of(new MassCancel().side(OptionalSide.Sell), new MassCancel().instrument(1),
                    new MassCancel().account(2), new MassCancel());
            List<Long> counts = new ArrayList<>();
            for (MassCancel filter : filters) {
                client.call(filter).stream().filter(it -> it.massCancelResponse() != null)
                        .forEach(it -> counts.add(it.quantity()));
            }
            equal(counts, "[0, 0, 1, 2]");
        }
    }

    void aFundedFillHasItsFee() throws Exception {
        try (Client client = connect()) {
            client.call(NewOrder.limit(1, 20, Side.Sell, 1, 100));
            List<Event> events = client.call(NewOrder.limit(2, 20, Side.Buy, 1, 100));
            equal(events.stream().map(Event::fee).toList(), "[null, 0.0025]");
            equal(receive(client, 1).get(0).fee(), "-0.0001");
            assert events.get(1).account() == 0 && events.get(1).ordType() == null;
        }
    }

    void anEncodedCommandIsSent() throws Exception {
        try (Client client = connect()) {
            Event event = client.call(Command.encoded(HexFormat.of().parseHex(settings.get("message")))).get(0);
            equal(List.of(event.kind(), event.instrument()), "[INSTRUMENT_DEFINED, 77]");
        }
    }

    void printEventKinds() {
        Arrays.stream(EventKind.values()).forEach(System.out::println);
    }

    void errorsAreTypedAndSendNothing() throws Exception {
        Map.of(
                "ingress has", config().ingress("udp://127.0.0.1:1"),
                "egress has", config().egress(""),
                "recorders names aeron:ipc twice", config().recorders("aeron:ipc", "aeron:ipc"),
                "both ingress and members", config().ingress("aeron:ipc").members("aeron:ipc"),
                "user is", config().user("two words"),
                "both session and name", config().session(1).name("desk"),
                "last_event is set", config().lastEvent(new LastEvent(1, 0)),
                "timeout is 0", config().timeout(Duration.ZERO),
                "cannot be read", config().keyFile(path("folder").resolve("missing")),
                "no PEM certificate", config().tlsCaFile(path("key_file")))
                .forEach((text, config) -> fails(IllegalArgumentException.class, text, () -> Client.connect(config)));
        fails(IllegalArgumentException.class, "negative", () -> config().reconnect(Duration.ofSeconds(-1)));
        Config absent = config().aeronDir(path("folder")).timeout(Duration.ofMillis(50));
        fails(Disconnected.class, "no media driver", () -> Client.connect(absent));
        LogonRefused refused = fails(LogonRefused.class, "check user", () -> Client.connect(config().user("alice")));
        assert refused.reason() == RefusalReason.LogonDenied;
        fails(IllegalArgumentException.class, "capacity", () -> new EventBuffer(0));
        fails(IllegalArgumentException.class, "capacity", () -> new CommandBuffer(Integer.MAX_VALUE));
        fails(IllegalStateException.class, "clear", () -> new CommandBuffer(1).add(bid(1)).add(bid(2)));
        fails(IndexOutOfBoundsException.class, "", () -> new EventBuffer(1).get(0));

        try (Client client = Client.connect(config().name("errors").timeout(Duration.ofDays(1 << 30)))) {
            fails(IllegalArgumentException.class, "5 bytes", () -> client.callAsync(Command.encoded(new byte[5])));
            fails(IllegalArgumentException.class, "16000", () -> client.publish("topic", new byte[16_001]));
            fails(IllegalArgumentException.class, "topic", () -> client.publishAsync("", new byte[1]));
            fails(IllegalArgumentException.class, "key", () -> client.publish("topic", new byte[1], Key.of("")));
            fails(IllegalArgumentException.class, "no command number 1", () -> client.outcome(1));
            fails(NullPointerException.class, "", () -> client.publish("topic", null));
            equal(client.submit(bid(1)), 1);
            equal(kinds(receive(client, 1)), List.of(ACCEPTED));
            try (Client successor = Client.connect(config().session(client.session()))) {
                fails(TakenOver.class, "elsewhere", () -> receive(client, 100));
                fails(TakenOver.class, "elsewhere", () -> get(client.callAsync(bid(2))));
            }
        }
    }

    void messagesArePublishedOnce() throws Exception {
        List<byte[]> batch = IntStream.range(0, 3_000).mapToObj(it -> ("" + it).getBytes(UTF_8)).toList();
        Key key = Key.of(new byte[] {1, 2}).withLife(Duration.ofMinutes(10));
        try (Client client = Client.connect(config().name("feed"))) {
            System.out.println(client.publish("single", "a".getBytes(UTF_8), Key.of("sixteen letters.")));
            System.out.println(get(client.publishAsync("single", new byte[0])));
            MessageRejected reused = fails(MessageRejected.class, "use a new key",
                    () -> client.publish("single", new byte[1], Key.of("sixteen letters.")));
            assert reused.reason() == RejectReason.KeyReused;

            client.submit(bid(1));
            equal(client.publishMany("batch", List.of(), null), 0);
            long tenth = client.publishMany("batch", batch.subList(0, 10), key);
            List<byte[]> tooLong = new ArrayList<>(batch.subList(0, 10));
            tooLong.add(new byte[16_001]);
            PublishIncomplete stopped =
                    fails(PublishIncomplete.class, "16000", () -> client.publishMany("batch", tooLong, key));
            equal(List.of(stopped.published(), stopped.sent(), stopped.lastSeq()), List.of(10, 10, tenth));
            assert stopped.getCause() instanceof IllegalArgumentException;
            CompletableFuture<Long> last = client.publishManyAsync("batch", batch, key);
            assert client.publish("later", new byte[0]) > get(last);
            equal(kinds(receive(client, 1)), List.of(ACCEPTED));
        }
        try (Client alice = Client.connect(config().user("alice").keyFile(path("alice_key")))) {
            PublishIncomplete denied =
                    fails(PublishIncomplete.class, "role `publish`", () -> alice.publishMany("batch", batch, null));
            assert denied.published() == 0 && denied.rejected() == denied.sent() && denied.sent() > 0;
        }
    }

    void pollingAllocatesNothing() throws Exception {
        CommandBuffer commands = new CommandBuffer(100);
        EventBuffer events = new EventBuffer(64);
        NewOrder order = bid(0).postOnly(true);
        CancelOrder cancel = new CancelOrder(0);
        Duration brief = Duration.ofMillis(25); // long enough to look for an interrupt
        try (Client client = connect()) {
            long before = 0;
            long sum = 0;
            for (int round = -3; round < 300; round++) {
                before = round == 0 ? allocatedBytes() : before; // the first rounds load classes
                commands.clear();
                for (int id = 1; id <= 50; id++) {
                    commands.add(order.clOrdId(id).price(id)).add(cancel.origClOrdId(id));
                }
                for (int received = 0; received < 100; ) {
                    client.send(commands);
                    client.await(TIMEOUT);
                    for (int index = 0, size = client.poll(events); index < size; index++, received++) {
                        Event event = events.get(index);
                        assert event.number() == commands.number(received) && event.rejectReason() == null;
                        sum += event.kind() == ACCEPTED_EXTENDED && event.side() == Side.Buy ? event.price() : 0;
                    }
                }
                assert round % 100 > 0 || !client.await(brief) && client.poll(events) == 0;
            }
            long allocated = allocatedBytes() - before;
            equal(List.of(allocated, sum), List.of(0, 303 * 1_275));
            events = new EventBuffer(1);
            assert allocatedBytes() > before : "the counter does not count";
        }
    }

    void manyFuturesNeedFewThreadsAndKeepTheirOrder() throws Exception {
        try (Client client = connect()) {
            int before = threads();
            ask("suspend");
            List<CompletableFuture<List<Event>>> futures =
                    IntStream.rangeClosed(1, BEYOND_WINDOW).mapToObj(id -> client.callAsync(bid(id))).toList();
            assert futures.stream().noneMatch(CompletableFuture::isDone) && threads() <= before + 1;
            assert futures.get(BEYOND_WINDOW - 2).cancel(false);
            CommandBuffer cancel = new CommandBuffer(1).add(new CancelOrder(BEYOND_WINDOW));
            ask("resume");
            while (client.send(cancel) == 0) {
                Thread.onSpinWait();
            }
            equal(cancel.number(0), BEYOND_WINDOW); // the cancelled future has sent nothing
            for (int id = 1; id <= BEYOND_WINDOW - 2; id++) {
                List<Event> events = get(futures.get(id - 1));
                assert kinds(events).size() == 1 && events.get(0).clOrdId() == id && events.get(0).number() == id;
            }
            equal(kinds(receive(client, 1)), "[CANCELLED]");
        }
    }

    void callbacksMayBlockOrThrow() throws Exception {
        CountDownLatch never = new CountDownLatch(1);
        List<Long> seen = new CopyOnWriteArrayList<>();
        try (Client client = connect()) {
            ask("suspend");
            for (int id = 1; id <= 20; id++) {
                client.callAsync(bid(id)).thenRun(() -> fails(InterruptedException.class, "", never::await));
            }
            CompletableFuture<Void> thrown = client.callAsync(bid(21)).thenRun(() -> Integer.parseInt("x"));
            CompletableFuture<List<Event>> nested =
                    client.callAsync(bid(22)).thenApply(events -> client.callAsync(bid(23)).join());
            for (int id = 100; id < 600; id++) {
                client.callAsync(bid(id)).thenAccept(events -> seen.add(events.get(0).clOrdId()));
            }
            ask("resume");
            fails(NumberFormatException.class, "", () -> get(thrown));
            equal(get(nested).get(0).clOrdId(), 23);
            waitFor(() -> seen.size() == 500);
            equal(seen.stream().sorted().toList(), LongStream.range(100, 600).boxed().toList());
            equal(kinds(client.call(bid(24))), List.of(ACCEPTED));
        }
    }

    void abandonedCallsLeaveTheirEventsToPoll() throws Exception {
        try (Client client = connect()) {
            Thread.currentThread().interrupt();
            fails(InterruptedException.class, "before the call", () -> client.call(bid(99)));
            interrupted("", () -> client.await(Duration.ofDays(1)));
            ask("suspend");
            interrupted("Command 1 was sent", () -> client.call(bid(1)));
            interrupted("", () -> Client.connect(config()));
            assert client.callAsync(bid(2)).cancel(true);
            fails(TimeoutException.class, "", () -> client.callAsync(bid(3)).orTimeout(1, TimeUnit.MILLISECONDS).get());
            ask("resume");
            equal(receive(client, 3).stream().map(Event::clOrdId).toList(), "[1, 2, 3]");

            // Each response reaches either its future or a poll, however the cancel and the response interleave.
            int cancelled = 0;
            for (int id = 10; id < 1_000; id++) {
                CompletableFuture<List<Event>> future = client.callAsync(bid(id));
                LockSupport.parkNanos(id % 50 * 20_000);
                boolean isCancelled = future.cancel(false);
                equal((isCancelled ? receive(client, 1) : future.getNow(null)).get(0).clOrdId(), id);
                cancelled += isCancelled ? 1 : 0;
            }
            client.submit(bid(1_000));
            assert cancelled > 0 && receive(client, 1).get(0).clOrdId() == 1_000;
        }
    }

    void aNodeThatHangsLeavesOutcomesUnknown() throws Exception {
        Config impatient = config().timeout(Duration.ofSeconds(2));
        try (Client calling = Client.connect(impatient); Client closing = Client.connect(impatient)) {
            ask("suspend");
            CompletableFuture<List<Event>> first = calling.callAsync(bid(1));
            CompletableFuture<Long> second = calling.publishAsync("unknown", new byte[0]);
            closing.send(new CommandBuffer(2).add(bid(1)).add(bid(2)));
            CompletableFuture<List<Event>> third = closing.callAsync(bid(3));
            equal(fails(OutcomeUnknown.class, "", closing::close).first(), 1);
            assert third.isDone() && fails(OutcomeUnknown.class, "", third::get).last() == 3;
            equal(fails(OutcomeUnknown.class, "outcome(number)", () -> get(first)).last(), 1);
            equal(fails(OutcomeUnknown.class, "", () -> get(second)).first(), 2);
            ask("resume");
            equal(get(calling.outcomeAsync(1)).outcome(), OutcomeKind.Accepted);
            equal(calling.outcome(2).outcome(), OutcomeKind.Accepted);
        }
    }

    void closeIsSafeFromAnywhere() throws Exception {
        for (int round = 0; round < 12; round++) {
            Client client = Client.connect(config().name("closing " + round));
            List<CompletableFuture<List<Event>>> futures = new CopyOnWriteArrayList<>();
            EventBuffer events = new EventBuffer(8);
            List<FutureTask<Closed>> users = new ArrayList<>();
            for (Action use : List.<Action>of(() -> client.poll(events), () -> client.await(TIMEOUT), () -> {
                futures.add(client.callAsync(bid(futures.size() + 1)));
                if (futures.size() % 20 == 0 && futures.get(futures.size() - 1).handle((it, e) -> e).join() != null) {
                    client.submit(bid(0));
                }
            })) {
                users.add(new FutureTask<>(() -> fails(Closed.class, "", () -> {
                    for (long end = System.nanoTime() + TIMEOUT.toNanos(); System.nanoTime() < end; Thread.yield()) {
                        use.run();
                    }
                })));
                new Thread(users.get(users.size() - 1)).start();
            }
            waitFor(() -> futures.size() > 50);
            CompletableFuture<Void> fromCallback = client.publishAsync("close", new byte[0]).thenRun(client::close);
            if (round % 2 == 0) {
                client.close();
            }
            get(fromCallback);
            client.close();
            System.gc();
            for (FutureTask<Closed> user : users) {
                get(user);
            }
            long executed = 0;
            for (CompletableFuture<List<Event>> future : futures) {
                try {
                    executed += kinds(get(future)).size();
                } catch (ExecutionException failure) {
                    assert failure.getCause() instanceof Closed : failure;
                }
            }
            try (Client next = Client.connect(config().name("closing " + round))) {
                equal(next.submit(new MassCancel()), executed + 2);
            }
            fails(Closed.class, "", () -> client.send(new CommandBuffer(1).add(bid(1))));
            assert client.lastEvent().number() == executed + 1;
        }
    }

    void everyCloseCompletesTheFuturesEvenOnTheTimerOfTheJdk() throws Exception {
        Client client = connect();
        List<CompletableFuture<?>> futures = new ArrayList<>();
        for (int index = 0; index < 500; index++) {
            futures.add(client.requestAsync("unanswered", new byte[0], null, TIMEOUT));
        }
        CompletableFuture<Void> blocked = new CompletableFuture<>();
        client.requestAsync("unanswered", new byte[0], null, Duration.ofMillis(300)).whenComplete((reply, failure) -> {
            blocked.complete(null);
            futures.get(0).handle((value, thrown) -> thrown).join();
        });
        get(blocked);
        BooleanSupplier close = () -> {
            client.close();
            return futures.stream().allMatch(Future::isDone);
        };
        CompletableFuture<Void> timeout = new CompletableFuture<>();
        Future<Boolean> onTimer = timeout.handle((value, failure) -> close.getAsBoolean());
        timeout.orTimeout(0, TimeUnit.SECONDS);
        waitFor(timeout::isDone);
        assert close.getAsBoolean() && get(onTimer);
    }

    void aDriverRunsUntilItIsAsked() throws Exception {
        try (MediaDriver driver = MediaDriver.launch()) {
            ask(driver.dir().toString());
        }
    }

    /** An application of a container, which has its own copy of the library. */
    public static final class Application extends Scenario {
        public void accept(Map<String, String> given) throws Exception {
            settings.putAll(given);
            try (Client client = connect()) {
                get(client.publishAsync("deployed", new byte[0]));
            }
        }
    }

    void aClosedClientLetsItsClassLoaderGo() throws Exception {
        WeakReference<ClassLoader> loader = deploy();
        waitFor(() -> {
            System.gc();
            return loader.get() == null;
        });
    }

    private WeakReference<ClassLoader> deploy() throws Exception {
        List<URL> urls = new ArrayList<>();
        for (String entry : System.getProperty("java.class.path").split(":")) {
            urls.add(Path.of(entry).toUri().toURL());
        }
        try (var loader = new URLClassLoader(urls.toArray(URL[]::new), ClassLoader.getPlatformClassLoader())) {
            Class<?> application = loader.loadClass(Application.class.getName());
            application.getMethod("accept", Map.class).invoke(application.getConstructor().newInstance(), settings);
            return new WeakReference<>(loader);
        }
    }

    void aForgottenClientIsClosedAndLetsTheJvmExit() throws Exception {
        Path descriptors = Path.of("/proc/self/fd");
        try (Client warm = connect()) {
            warm.call(bid(1));
        }
        int open = descriptors.toFile().list().length;
        CompletableFuture<List<Event>> pending = callAndForget();
        for (int round = 0; round < 5; round++) {
            System.gc();
            Thread.sleep(10);
        }
        ask("resume");
        equal(kinds(get(pending)), List.of(ACCEPTED));
        waitFor(() -> {
            System.gc();
            return descriptors.toFile().list().length <= open;
        });
        MediaDriver driver = MediaDriver.launch();
        Client.connect(config().aeronDir(driver.dir()).ingress(settings.get("ingress"))).callAsync(bid(1));
        System.out.println(driver.dir());
    }

    private CompletableFuture<List<Event>> callAndForget() throws Exception {
        Client client = connect();
        ask("suspend");
        return client.callAsync(bid(1));
    }

    void ownDriverReachesTheNodeOverTls() throws Exception {
        Path dir;
        try (MediaDriver driver = MediaDriver.launch(path("folder").resolve("driver"))) {
            dir = driver.dir();
            fails(IllegalArgumentException.class, "is running", () -> MediaDriver.launch(dir));
            fails(IllegalArgumentException.class, "is running", () -> MediaDriver.launch(path("aeron_dir")));
            fails(IllegalArgumentException.class, "would delete it", () -> MediaDriver.launch(path("folder")));
            fails(IllegalArgumentException.class, "300 bytes", () -> MediaDriver.launch(dir.resolve("d/".repeat(200))));
            Config remote = config().aeronDir(dir).ingress(settings.get("ingress")).user("alice");
            Config alice = remote.keyFile(path("alice_key"));
            Config misled = alice.tlsCaFile(path("other_ca"));
            fails(SeriatimException.class, "invalid peer certificate", () -> Client.connect(misled));
            fails(LogonRefused.class, "", () -> Client.connect(remote.tlsCaFile(path("ca"))));
            try (Client client = Client.connect(alice.tlsCaFile(path("ca")))) {
                client.submit(bid(1));
                equal(kinds(receive(client, 1)), List.of(ACCEPTED));
                List<CompletableFuture<List<Event>>> futures =
                        IntStream.range(2, 3_000).mapToObj(id -> client.callAsync(bid(id))).toList();
                for (CompletableFuture<List<Event>> future : futures) {
                    equal(kinds(get(future)), List.of(ACCEPTED));
                }
            }
            ask("running");
            driver.close();
        }
        assert !Files.exists(dir);
    }

    void launchDriver() throws Exception {
        try (MediaDriver driver = MediaDriver.launch(path("folder"))) {
            ask("running");
        }
    }

    void callsRideThroughARestart() throws Exception {
        try (Client client = connect()) {
            List<CompletableFuture<List<Event>>> futures = new ArrayList<>();
            for (int id = 1; id <= 3_000; id++) {
                futures.add(client.callAsync(bid(id)));
                get(futures.get(0));
                if (id == 1_000 || id == 2_000) {
                    ask(id == 1_000 ? "kill" : "start");
                }
            }
            CommandBuffer last = new CommandBuffer(1).add(bid(3_001));
            equal(List.of(client.send(last), last.number(0)), "[1, 3001]");
            for (int id = 1; id <= 3_000; id++) {
                Event event = get(futures.get(id - 1)).get(0);
                assert event.number() == id && (event.kind() == ACCEPTED || event.outcome() == OutcomeKind.Accepted);
            }
            List<CompletableFuture<List<Event>>> cancels =
                    IntStream.rangeClosed(1, 3_000).mapToObj(id -> client.callAsync(new CancelOrder(id))).toList();
            for (CompletableFuture<List<Event>> cancel : cancels) {
                equal(kinds(get(cancel)), "[CANCELLED]");
            }
            // An order that was executed twice would have been rejected, or have taken an order id.
            equal(client.call(bid(1)).get(0).orderId(), get(futures.get(0)).get(0).orderId() + 3_001);
        }
    }

    void aResumedSessionGetsTheFillThatItMissed() throws Exception {
        Client seller = connect();
        try (seller) {
            seller.call(NewOrder.limit(1, 4, Side.Sell, 1, 100));
        }
        try (Client buyer = connect()) {
            buyer.call(NewOrder.limit(1, 4, Side.Buy, 1, 100));
        }
        try (Client resumed = Client.connect(config().session(seller.session()).lastEvent(seller.lastEvent()))) {
            equal(kinds(receive(resumed, 1)), List.of(FILLED));
        }
    }
}
