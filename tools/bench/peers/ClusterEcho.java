// An Aeron Cluster with an echo service, and its client, which sends 96 bytes. The first argument selects the program:
//
//   member AERON_DIR SYNC_LEVEL FOLDER MEMBERS ID ipc|udp   A member with its media driver.
//   driver AERON_DIR                                        The media driver of a client over UDP.
//   client AERON_DIR ipc|INGRESS_ENDPOINTS                  A client. It prints a line when it is connected, and for
//                                                           each request: `load WINDOW SECONDS RATE`, `publish WINDOW
//                                                           SECONDS PAYLOAD_BYTES COUNT_MAX`, or `kill PID...`
//                                                           with the members' process ids.
//
// MEMBERS is Aeron's list of members and endpoints. The property `idle` selects the idle strategy of all threads, and
// Aeron's own properties set the timeouts. Output lines are JSON. Each program runs until its standard input closes.
// With the property `acks`, the service responds only with a message's first word and its position in the log.
import io.aeron.ExclusivePublication;
import io.aeron.Image;
import io.aeron.archive.Archive;
import io.aeron.archive.ArchiveThreadingMode;
import io.aeron.archive.client.AeronArchive;
import io.aeron.cluster.ClusteredMediaDriver;
import io.aeron.cluster.ConsensusModule;
import io.aeron.cluster.client.AeronCluster;
import io.aeron.cluster.codecs.CloseReason;
import io.aeron.cluster.service.ClientSession;
import io.aeron.cluster.service.Cluster;
import io.aeron.cluster.service.ClusteredService;
import io.aeron.cluster.service.ClusteredServiceContainer;
import io.aeron.driver.MediaDriver;
import io.aeron.driver.ThreadingMode;
import io.aeron.logbuffer.Header;
import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.Arrays;
import java.util.Random;
import java.util.concurrent.locks.LockSupport;
import org.agrona.DirectBuffer;
import org.agrona.IoUtil;
import org.agrona.concurrent.BackoffIdleStrategy;
import org.agrona.concurrent.IdleStrategy;
import org.agrona.concurrent.SleepingIdleStrategy;
import org.agrona.concurrent.UnsafeBuffer;
import org.agrona.concurrent.YieldingIdleStrategy;

public class ClusterEcho {
    static final String IPC = "aeron:ipc", ANY_PORT = "aeron:udp?endpoint=127.0.0.1:0";
    static final String INGRESS = "aeron:udp?term-length=16m";
    static final int MESSAGE_BYTES = 96, BATCH = 64, POOL_BYTES = 4 << 20;
    static final boolean ACKS = Boolean.getBoolean("acks");
    static final long TIMEOUT_NS = 60_000_000_000L, RESEND_INTERVAL_NS = 1_000_000;
    static final long SLEEP_NS = 50_000, REST_NS = 50_000_000;

    final long[] latenciesNs = new long[1 << 20];
    final UnsafeBuffer message = new UnsafeBuffer(new byte[ACKS ? POOL_BYTES : MESSAGE_BYTES]);
    final IdleStrategy idle = idleStrategy();
    long echoed, lastEchoSentNs, samples, echoesPerSample = 1, countMax = Long.MAX_VALUE, logBytes;
    int messageBytes = MESSAGE_BYTES;

    public static void main(String[] arguments) throws IOException {
        var requests = new BufferedReader(new InputStreamReader(System.in));
        switch (arguments[0]) {
            case "client" -> new ClusterEcho().serve(arguments[1], arguments[2], requests);
            case "member" -> runMember(arguments, requests);
            default -> {
                try (var driver = MediaDriver.launch(driver(arguments[1]))) {
                    requests.readLine();
                }
            }
        }
    }

    static void runMember(String[] arguments, BufferedReader requests) throws IOException {
        int syncLevel = Integer.parseInt(arguments[2]), id = Integer.parseInt(arguments[5]);
        String aeronDir = arguments[1], folder = arguments[3], members = arguments[4];
        var archive = new Archive.Context().aeronDirectoryName(aeronDir).archiveDir(new File(folder, "archive"))
            .controlChannel("aeron:udp?endpoint=" + members.split("\\|")[id].split(",")[5]).replicationChannel(ANY_PORT)
            .localControlChannel(IPC).recordingEventsEnabled(false)
            .threadingMode(ArchiveThreadingMode.SHARED).idleStrategySupplier(ClusterEcho::idleStrategy)
            .fileSyncLevel(syncLevel).catalogFileSyncLevel(syncLevel);
        var toArchive = new AeronArchive.Context().aeronDirectoryName(aeronDir)
            .controlRequestChannel(IPC).controlResponseChannel(IPC);
        var consensus = new ConsensusModule.Context().aeronDirectoryName(aeronDir).clusterDir(new File(folder, "cluster"))
            .clusterMemberId(id).clusterMembers(members).replicationChannel(ANY_PORT)
            .ingressChannel(INGRESS).isIpcIngressAllowed(arguments[6].equals("ipc"))
            .archiveContext(toArchive.clone()).idleStrategySupplier(ClusterEcho::idleStrategy).fileSyncLevel(syncLevel);
        var service = new ClusteredServiceContainer.Context().aeronDirectoryName(aeronDir).clusterDir(consensus.clusterDir())
            .archiveContext(toArchive.clone()).idleStrategySupplier(ClusterEcho::idleStrategy).clusteredService(new Echo());
        try (var node = ClusteredMediaDriver.launch(driver(aeronDir), archive, consensus);
             var container = ClusteredServiceContainer.launch(service)) {
            requests.readLine();
        }
    }

    /** The selected idle strategy. Busy-spinning is not offered: it costs milliseconds if threads outnumber cores. */
    static IdleStrategy idleStrategy() {
        return switch (System.getProperty("idle", "yield")) {
            case "backoff" -> new BackoffIdleStrategy();
            case "sleep" -> new SleepingIdleStrategy(SLEEP_NS);
            case "switched" -> new SwitchedIdleStrategy();
            default -> YieldingIdleStrategy.INSTANCE;
        };
    }

    static MediaDriver.Context driver(String aeronDir) {
        return new MediaDriver.Context().aeronDirectoryName(aeronDir)
            .threadingMode(ThreadingMode.SHARED).sharedIdleStrategy(idleStrategy()).termBufferSparseFile(true);
    }

    void serve(String aeronDir, String endpoints, BufferedReader requests) throws IOException {
        System.setProperty("aeron.driver.timeout", Long.toString(TIMEOUT_NS / 1_000_000)); // it may still be starting
        var context = new AeronCluster.Context().aeronDirectoryName(aeronDir).egressListener(this::onEcho)
            .messageTimeoutNs(TIMEOUT_NS).idleStrategy(idleStrategy());
        if (endpoints.equals("ipc")) {
            context.ingressChannel(IPC).egressChannel(IPC);
        } else {
            context.ingressChannel(INGRESS).ingressEndpoints(endpoints).egressChannel(ANY_PORT);
        }
        try (var client = AeronCluster.connect(context)) {
            new Random(1).nextBytes(message.byteArray());
            System.out.println("{}");
            for (String request; (request = requests.readLine()) != null; ) {
                String[] words = request.split(" ");
                if (words[0].equals("load")) {
                    report(run(client, Integer.parseInt(words[1]), Double.parseDouble(words[2]), Long.parseLong(words[3])));
                } else if (words[0].equals("publish")) {
                    messageBytes = Integer.parseInt(words[3]);
                    countMax = Long.parseLong(words[4]);
                    report(run(client, Integer.parseInt(words[1]), Double.parseDouble(words[2]), 0));
                } else {
                    var leader = ProcessHandle.of(Long.parseLong(words[1 + client.leaderMemberId()])).orElseThrow();
                    System.out.println("{\"failover_ns\": " + failOver(client, leader) + "}");
                }
            }
        }
    }

    /** Kills the leader, and returns the time until the first echo from the new one. The cluster resends nothing,
     *  so this sends a message every millisecond once it knows the new leader. */
    long failOver(AeronCluster client, ProcessHandle leader) {
        long term = client.leadershipTermId(), startNs = System.nanoTime(), sendNs = startNs;
        leader.destroyForcibly();
        while (client.leadershipTermId() == term || lastEchoSentNs < startNs) {
            long nowNs = System.nanoTime();
            if (nowNs - startNs > TIMEOUT_NS || client.isClosed()) {
                throw new IllegalStateException("no new leader served the client");
            }
            if (nowNs >= sendNs && client.leadershipTermId() != term) {
                message.putLong(0, nowNs);
                client.offer(message, 0, MESSAGE_BYTES);
                sendNs = nowNs + RESEND_INTERVAL_NS;
            }
            idle.idle(client.pollEgress());
        }
        return System.nanoTime() - startNs;
    }

    /** Sends for the given time with up to window messages in flight; returns the nanoseconds taken. With a rate above
     *  0, each message carries the time at which it was due, and a backlog may double the duration. */
    long run(AeronCluster client, int window, double seconds, long rate) {
        long term = client.leadershipTermId(), total = rate > 0 ? Math.round(rate * seconds) : countMax;
        int offset = 0;
        echoesPerSample = rate > 0 ? total / latenciesNs.length + 1 : 1;
        long sent = echoed = samples = 0, startNs = System.nanoTime(), nowNs;
        long endNs = startNs + (long) (seconds * (rate > 0 ? 2e9 : 1e9));
        while (((nowNs = System.nanoTime()) < endNs && sent < total) || echoed < sent) {
            int work = 0;
            while (nowNs < endNs && work < BATCH && sent - echoed < window && sent < total) {
                long dueNs = rate > 0 ? startNs + sent * 1_000_000_000L / rate : nowNs;
                message.putLong(offset, dueNs);
                if (dueNs > nowNs || client.offer(message, offset, messageBytes) < 0) {
                    break;
                }
                offset = offset + 2 * messageBytes > message.capacity() ? 0 : offset + messageBytes;
                sent++;
                work++;
            }
            idle.idle(work + client.pollEgress());
            if (client.leadershipTermId() != term) { // an election has lost the messages in flight
                term = client.leadershipTermId();
                sent = echoed;
            } else if (nowNs - endNs > TIMEOUT_NS) {
                throw new IllegalStateException("the cluster has stopped echoing");
            }
        }
        return nowNs - startNs;
    }

    void onEcho(long session, long time, DirectBuffer buffer, int offset, int length, Header header) {
        lastEchoSentNs = buffer.getLong(offset);
        logBytes = ACKS ? buffer.getLong(offset + Long.BYTES) : 0;
        if (echoed++ == samples * echoesPerSample) {
            latenciesNs[(int) samples++ & latenciesNs.length - 1] = System.nanoTime() - lastEchoSentNs;
        }
    }

    /** Prints the echoes, the duration and the latest latencies of the last run. */
    void report(long elapsedNs) {
        var latest = Arrays.copyOf(latenciesNs, (int) Math.min(samples, latenciesNs.length));
        System.out.println("{\"echoes\": " + echoed + ", \"elapsed_ns\": " + elapsedNs + ", \"log_bytes\": " + logBytes
            + ", \"rtt_ns\": " + Arrays.toString(latest) + "}");
    }

    /** Follows the first letter of the file that the property `idle.file` names: backoff, yield, sleep or rest. */
    static class SwitchedIdleStrategy implements IdleStrategy {
        static final UnsafeBuffer CHOICE =
            new UnsafeBuffer(IoUtil.mapExistingFile(new File(System.getProperty("idle.file")), "idle"));
        final BackoffIdleStrategy backoff = new BackoffIdleStrategy();

        public void idle(int work) {
            if (work > 0) {
                reset();
            } else {
                idle();
            }
        }

        public void idle() {
            switch (CHOICE.getByteVolatile(0)) {
                case 'b' -> backoff.idle();
                case 'y' -> Thread.yield();
                case 's' -> LockSupport.parkNanos(SLEEP_NS);
                default -> LockSupport.parkNanos(REST_NS);
            }
        }

        public void reset() {
            backoff.reset();
        }
    }

    static class Echo implements ClusteredService {
        final UnsafeBuffer ack = new UnsafeBuffer(new byte[2 * Long.BYTES]);
        final IdleStrategy idle = idleStrategy();

        public void onSessionMessage(ClientSession session, long time, DirectBuffer buffer, int offset, int length, Header header) {
            if (ACKS) {
                ack.putLong(0, buffer.getLong(offset));
                ack.putLong(Long.BYTES, header.position());
                respond(session, ack, 0, ack.capacity());
            } else {
                respond(session, buffer, offset, length);
            }
        }

        void respond(ClientSession session, DirectBuffer buffer, int offset, int length) {
            idle.reset();
            while (session.offer(buffer, offset, length) < 0) {
                idle.idle();
            }
        }

        public void onStart(Cluster cluster, Image snapshot) {}
        public void onSessionOpen(ClientSession session, long time) {}
        public void onSessionClose(ClientSession session, long time, CloseReason reason) {}
        public void onTimerEvent(long correlationId, long time) {}
        public void onTakeSnapshot(ExclusivePublication snapshot) {}
        public void onRoleChange(Cluster.Role role) {}
        public void onTerminate(Cluster cluster) {}
    }
}
