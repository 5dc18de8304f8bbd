package seriatim.client;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.Executor;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/**
 * Runs the completions of a client's futures, and so the program's callbacks, in order on one thread. If one is slow,
 * another thread continues with the rest. So a callback may block, even on a later future.
 */
final class Callbacks implements Executor {
    /** Not the JDK's timer, because that runs the callbacks of {@code orTimeout}, which may wait for this class. */
    private static final ScheduledThreadPoolExecutor TIMER =
            new ScheduledThreadPoolExecutor(1, task -> Threads.daemon("seriatim-timer", task));

    static {
        TIMER.setKeepAliveTime(Threads.IDLE_S, TimeUnit.SECONDS);
        TIMER.allowCoreThreadTimeOut(true);
    }

    private final Queue<Runnable> queue = new ArrayDeque<>();
    /** Identifies the thread that may take the next task; null if there is none. */
    private Object worker;

    private long taken;
    private boolean isWatched;

    @Override
    public synchronized void execute(Runnable task) {
        queue.add(task);
        if (worker == null) {
            replaceWorker();
        } else if (!isWatched) {
            watch();
        }
    }

    private void replaceWorker() {
        Object own = new Object();
        Threads.POOL.execute(() -> {
            for (Runnable task = take(own); task != null; task = take(own)) {
                task.run();
            }
        });
        worker = own;
    }

    private synchronized Runnable take(Object own) {
        if (worker != own) {
            return null;
        }
        if (queue.isEmpty()) {
            worker = null;
        }
        taken++;
        return queue.poll();
    }

    private void watch() {
        long seen = taken;
        isWatched = true;
        TIMER.schedule(() -> check(seen), 10, TimeUnit.MILLISECONDS);
    }

    private synchronized void check(long seen) {
        isWatched = false;
        if (!queue.isEmpty()) {
            watch();
            if (taken == seen) {
                replaceWorker();
            }
        }
    }
}
