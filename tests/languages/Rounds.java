import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.file.Path;
import java.time.Duration;
import seriatim.client.*;
import seriatim.messages.Side;

/** The scenario of test_scenario.py in Java. */
final class Rounds {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private final int instrument;
    private final Client client;
    private final Subscription news;
    private final Receiver receiver;
    private final EventBuffer events = new EventBuffer(64);
    private final UpdateBuffer updates = new UpdateBuffer(256);
    private int fills;
    private int messages;
    private int trades;

    private Rounds(int instrument, Client client, Subscription news, Receiver receiver) {
        this.instrument = instrument;
        this.client = client;
        this.news = news;
        this.receiver = receiver;
    }

    public static void main(String[] arguments) throws Exception {
        Config config = new Config().aeronDir(Path.of(arguments[2])).keyFile(Path.of(arguments[3]));
        config = config.members(arguments[4]).timeout(TIMEOUT);
        try (Client client = Client.connect(config);
                Subscription news = Subscription.open(config, Start.BEGINNING, "news");
                Receiver receiver = client.receiver(new ReceiverConfig())) {
            new Rounds(Integer.parseInt(arguments[0]), client, news, receiver).run();
        }
    }

    private void run() throws Exception {
        receiver.awaitCurrent(TIMEOUT);
        int n = 0;
        while (System.in.read() >= 0) {
            round(++n);
        }
        while (fills != 2 * n || messages != 4 * n || trades != n) {
            Thread.sleep(1);
            receive();
        }
        receiver.awaitCurrent(TIMEOUT);
        LevelBuffer levels = new LevelBuffer(1_000);
        for (int index = 0, size = receiver.levels(instrument, Side.Sell, levels); index < size; index++) {
            System.out.println("ask " + levels.price(index) + " " + levels.quantity(index));
        }
    }

    private void round(int n) throws InterruptedException {
        trade(NewOrder.limit(2 * n - 1, instrument, Side.Sell, 2, 1_000 - n));
        trade(NewOrder.limit(2 * n, instrument, Side.Buy, 1, 1_000 - n));
        byte[] payload = (instrument + " " + n).getBytes(UTF_8);
        System.out.println("published " + client.publish("news", payload));
        System.out.println("reply " + new String(client.request("echo", payload, null, TIMEOUT).payload(), UTF_8));
        Balance wallet = client.balances().stream()
                .filter(it -> it.account() == instrument && it.asset().equals("LOT")).findFirst().orElseThrow();
        System.out.println("queried " + client.orders().orders().size() + " orders, " + wallet.held().toPlainString()
                + " held, " + client.instruments().size() + " instruments");
    }

    private void trade(NewOrder order) throws InterruptedException {
        client.call(order.account(instrument)).forEach(this::printFill);
        receive();
    }

    private void receive() throws InterruptedException {
        for (int index = 0, size = client.poll(events); index < size; index++) {
            printFill(events.get(index));
        }
        for (Message message; (message = news.receive(Duration.ZERO)) != null; messages++) {
            System.out.println("message " + message.seq() + " " + new String(message.payload(), UTF_8));
        }
        for (int index = 0, size = receiver.poll(updates); index < size; index++) {
            Update update = updates.get(index);
            if (update.kind() == UpdateKind.TRADED && update.instrument() == instrument) {
                System.out.println("trade " + update.price());
                trades++;
            }
        }
    }

    private void printFill(Event event) {
        if (event.kind() == EventKind.FILLED) {
            System.out.println("fill " + event.clOrdId() + " " + event.price());
            fills++;
        }
    }
}
