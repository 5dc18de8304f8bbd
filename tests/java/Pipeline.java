import java.nio.file.Path;
import java.time.Duration;
import seriatim.client.CancelOrder;
import seriatim.client.Client;
import seriatim.client.CommandBuffer;
import seriatim.client.Config;
import seriatim.client.Event;
import seriatim.client.EventBuffer;
import seriatim.client.EventKind;
import seriatim.client.NewOrder;
import seriatim.messages.Side;

/** The Java half of pipelined_rate.py. client/java/native/examples/pipeline.rs does the same work. */
public final class Pipeline {
    private static final Duration SECOND = Duration.ofSeconds(1);

    private final Client client;
    private final long window;
    private final int batch;
    private final CommandBuffer commands;
    private final EventBuffer events = new EventBuffer(4_096);
    private final NewOrder order = NewOrder.limit(0, 1, Side.Buy, 1, 0);
    private final CancelOrder cancel = new CancelOrder(0);
    private long nextId;

    private Pipeline(Client client, long window, int batch) {
        this.client = client;
        this.window = window;
        this.batch = batch;
        commands = new CommandBuffer(batch);
    }

    /** The arguments are the driver's directory, the window, the batch size, and the ms to warm up and measure. */
    public static void main(String[] arguments) throws InterruptedException {
        try (Client client = Client.connect(new Config().aeronDir(Path.of(arguments[0])))) {
            Pipeline pipeline = new Pipeline(client, Long.parseLong(arguments[1]), Integer.parseInt(arguments[2]));
            pipeline.run(Long.parseLong(arguments[3]) * 1_000_000);
            System.out.println(Math.round(pipeline.run(Long.parseLong(arguments[4]) * 1_000_000)));
        }
    }

    /** Enters and cancels orders for this long. Returns the commands per second, once all have their responses. */
    private double run(long durationNs) throws InterruptedException {
        long start = System.nanoTime();
        long entered = 0;
        long answered = 0;
        while (true) {
            boolean isOver = System.nanoTime() - start >= durationNs;
            if (isOver && answered == entered) {
                return answered * 1e9 / (System.nanoTime() - start);
            }
            if (!isOver && commands.unsent() == 0 && entered - answered + batch <= window) {
                fill();
                entered += commands.size();
            }
            int sent = commands.unsent() > 0 ? client.send(commands) : 0;
            int received = client.poll(events);
            check(answered);
            answered += received;
            if (sent == 0 && received == 0) {
                client.await(SECOND);
            }
        }
    }

    private void fill() {
        commands.clear();
        while (commands.size() < batch) {
            nextId++;
            commands.add(order.clOrdId(nextId).price(100 + nextId % 16)).add(cancel.origClOrdId(nextId));
        }
    }

    private void check(long answered) {
        for (int index = 0; index < events.size(); index++) {
            Event event = events.get(index);
            EventKind expected = (answered + index) % 2 == 0 ? EventKind.ACCEPTED : EventKind.CANCELLED;
            if (event.kind() != expected || event.clOrdId() != (event.number() + 1) / 2) {
                throw new AssertionError(event);
            }
        }
    }
}
