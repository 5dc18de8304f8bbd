import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.lang.reflect.InvocationTargetException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import seriatim.client.Client;
import seriatim.client.Config;
import seriatim.client.Event;
import seriatim.client.EventBuffer;
import seriatim.client.EventKind;
import seriatim.client.NewOrder;
import seriatim.messages.Side;

/** The base of the Java halves of the tests. The arguments are a method's name, and settings as NAME=VALUE. */
abstract class Scenario {
    /** The bound of every wait that should succeed. */
    static final Duration TIMEOUT = Duration.ofSeconds(60);

    private static final BufferedReader INPUT = new BufferedReader(new InputStreamReader(System.in));
    private static final com.sun.management.ThreadMXBean THREADS =
            (com.sun.management.ThreadMXBean) ManagementFactory.getThreadMXBean();

    final Map<String, String> settings = new HashMap<>();

    interface Action {
        void run() throws Exception;
    }

    void run(String[] arguments) throws Throwable {
        for (String setting : List.of(arguments).subList(1, arguments.length)) {
            settings.put(setting.split("=", 2)[0], setting.split("=", 2)[1]);
        }
        try {
            getClass().getDeclaredMethod(arguments[0]).invoke(this);
        } catch (InvocationTargetException failure) {
            failure.getCause().printStackTrace();
            System.exit(1);
        }
    }

    Path path(String name) {
        return Path.of(settings.get(name));
    }

    Config config() {
        Config config = new Config().aeronDir(path("aeron_dir")).timeout(TIMEOUT);
        return settings.containsKey("key_file") ? config.keyFile(path("key_file")) : config;
    }

    Client connect() throws InterruptedException {
        return Client.connect(config());
    }

    /** Asks the Python half to do something, and returns its reply. */
    static String ask(String request) throws IOException {
        System.out.println(request);
        return Objects.requireNonNull(INPUT.readLine(), "the test has ended");
    }

    /** A bid that never trades: instrument 2 has no asks. */
    static NewOrder bid(long clOrdId) {
        return NewOrder.limit(clOrdId, 2, Side.Buy, 1, 100);
    }

    /** Returns false for the outcome of a resent command, which a slow node sends after the command's own events. */
    static boolean isOriginal(Event event) {
        return event.kind() != EventKind.OUTCOME;
    }

    static List<EventKind> kinds(List<Event> events) {
        return events.stream().filter(Scenario::isOriginal).map(Event::kind).toList();
    }

    /** Polls until there are at least this many original events. */
    static List<Event> receive(Client client, int count) throws InterruptedException {
        List<Event> events = new ArrayList<>();
        EventBuffer buffer = new EventBuffer(100);
        while (events.size() < count) {
            assert client.await(TIMEOUT) : "only " + events.size() + " events of " + count;
            for (int index = 0, size = client.poll(buffer); index < size; index++) {
                if (isOriginal(buffer.get(index))) {
                    events.add(buffer.get(index).copy());
                }
            }
        }
        return events;
    }

    static <T> T get(Future<T> future) throws Exception {
        return future.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
    }

    static void waitFor(BooleanSupplier condition) throws InterruptedException {
        for (long start = System.nanoTime(); !condition.getAsBoolean(); Thread.sleep(5)) {
            assert System.nanoTime() - start < TIMEOUT.toNanos() : "the condition is not met";
        }
    }

    static void equal(Object actual, Object expected) {
        assert String.valueOf(actual).equals(String.valueOf(expected)) : actual + " is not " + expected;
    }

    /** Returns the exception of an action or of the future that it waits for, which must have this type and text. */
    static <T extends Throwable> T fails(Class<T> type, String text, Action action) {
        try {
            action.run();
        } catch (Exception thrown) {
            Throwable failure = thrown instanceof ExecutionException ? thrown.getCause() : thrown;
            if (type.isInstance(failure) && String.valueOf(failure.getMessage()).contains(text)) {
                return type.cast(failure);
            }
            throw new AssertionError("expected " + type.getSimpleName() + " with: " + text, thrown);
        }
        throw new AssertionError("expected " + type.getSimpleName() + " with: " + text);
    }

    /** Runs an action on another thread, and checks that `end` makes its wait fail. */
    static void endWait(Consumer<Thread> end, Class<? extends Exception> type, String text, Action action)
            throws Exception {
        FutureTask<Boolean> task = new FutureTask<>(() -> {
            fails(type, text, action);
            return Thread.currentThread().isInterrupted();
        });
        Thread thread = new Thread(task);
        thread.start();
        waitFor(() -> task.isDone() || Arrays.stream(thread.getStackTrace())
                .anyMatch(frame -> frame.getMethodName().matches("park|await.*|poll") && frame.isNativeMethod()));
        end.accept(thread);
        assert !get(task);
    }

    static void interrupted(String text, Action action) throws Exception {
        endWait(Thread::interrupt, InterruptedException.class, text, action);
    }

    static long allocatedBytes() {
        return THREADS.getCurrentThreadAllocatedBytes();
    }

    static int threads() {
        return THREADS.getThreadCount();
    }
}
