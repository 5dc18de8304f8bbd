import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import quickfix.Application;
import quickfix.DefaultMessageFactory;
import quickfix.FileLogFactory;
import quickfix.FileStoreFactory;
import quickfix.Group;
import quickfix.Message;
import quickfix.MessageStore;
import quickfix.Session;
import quickfix.SessionID;
import quickfix.SessionSettings;
import quickfix.SocketInitiator;

/**
 * Unmodified QuickFIX/J initiators, one per connection to the port that this program prints. It exits when its standard
 * input closes.
 *
 * A connection's first line has the configuration file and the next sequence numbers, separated by tabs. `numbers OUT
 * IN` sets them later; 0 leaves a number unchanged. Any other line is a message in tab-separated parts: header, body,
 * and group entries, each led by its count field. The program writes `on` at a logon, `off` at a logout, and each
 * message with the prefix `<` (inbound) or `>` (outbound).
 */
public final class Firm implements Application {
    private final PrintStream replies;

    private Firm(PrintStream replies) {
        this.replies = replies;
    }

    public static void main(String[] arguments) throws Exception {
        ServerSocket server = new ServerSocket(0, 0, InetAddress.getByName("127.0.0.1"));
        System.out.println(server.getLocalPort());
        new Thread(() -> accept(server)).start();
        System.in.read();
        System.exit(0);
    }

    private static void accept(ServerSocket server) {
        try (Socket connection = server.accept()) {
            new Thread(() -> accept(server)).start();
            connection.setTcpNoDelay(true);
            Firm firm = new Firm(new PrintStream(connection.getOutputStream(), true, StandardCharsets.UTF_8));
            firm.run(new BufferedReader(new InputStreamReader(connection.getInputStream(), StandardCharsets.UTF_8)));
        } catch (Exception error) {
            error.printStackTrace();
        }
    }

    private void run(BufferedReader lines) throws Exception {
        String[] arguments = lines.readLine().split("\t");
        SessionSettings settings = new SessionSettings(arguments[0]);
        SessionID id = settings.sectionIterator().next();
        FileStoreFactory stores = new FileStoreFactory(settings);
        MessageStore store = stores.create(id);
        int out = Integer.parseInt(arguments[1]), in = Integer.parseInt(arguments[2]);
        store.setNextSenderMsgSeqNum(out > 0 ? out : store.getNextSenderMsgSeqNum());
        store.setNextTargetMsgSeqNum(in > 0 ? in : store.getNextTargetMsgSeqNum());
        ((java.io.Closeable) store).close();
        SocketInitiator initiator =
            new SocketInitiator(this, stores, settings, new FileLogFactory(settings), new DefaultMessageFactory());
        initiator.start();
        for (String line = lines.readLine(); line != null; line = lines.readLine()) {
            act(line, Session.lookupSession(id));
        }
        initiator.stop();
    }

    private static void act(String line, Session session) throws Exception {
        if (line.startsWith("numbers ")) {
            String[] tokens = line.split(" ");
            int out = Integer.parseInt(tokens[1]), in = Integer.parseInt(tokens[2]);
            session.setNextSenderMsgSeqNum(out > 0 ? out : session.getExpectedSenderNum());
            session.setNextTargetMsgSeqNum(in > 0 ? in : session.getExpectedTargetNum());
            return;
        }
        String[] parts = line.split("\t", -1);
        Message message = new Message();
        for (String field : parts[0].split("\1")) {
            String[] tokens = field.split("=", 2);
            message.getHeader().setString(Integer.parseInt(tokens[0]), tokens[1]);
        }
        for (String field : parts[1].split("\1")) {
            String[] tokens = field.split("=", 2);
            message.setString(Integer.parseInt(tokens[0]), tokens[1]);
        }
        for (int index = 2; index < parts.length; index++) {
            String[] fields = parts[index].split("\1");
            Group group = new Group(tag(fields[0]), tag(fields[1]));
            for (int field = 1; field < fields.length; field++) {
                group.setString(tag(fields[field]), fields[field].split("=", 2)[1]);
            }
            message.addGroup(group);
        }
        session.send(message);
    }

    private static int tag(String field) {
        return Integer.parseInt(field.split("=", 2)[0]);
    }

    @Override
    public void onCreate(SessionID id) {}

    @Override
    public void onLogon(SessionID id) {
        replies.println("on");
    }

    @Override
    public void onLogout(SessionID id) {
        replies.println("off");
    }

    @Override
    public void toAdmin(Message message, SessionID id) {
        replies.println(">" + message);
    }

    @Override
    public void toApp(Message message, SessionID id) {
        replies.println(">" + message);
    }

    @Override
    public void fromAdmin(Message message, SessionID id) {
        replies.println("<" + message);
    }

    @Override
    public void fromApp(Message message, SessionID id) {
        replies.println("<" + message);
    }
}
