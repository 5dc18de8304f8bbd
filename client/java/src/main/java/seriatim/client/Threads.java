package seriatim.client;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** The library's threads. All are daemons, so none keeps the JVM alive. */
final class Threads {
    /** Time after which an idle thread ends, so that a container can unload the library. */
    static final long IDLE_S = 5;
    /** Runs each task at once, on an idle thread or a new one. */
    static final Executor POOL = new ThreadPoolExecutor(
            0, Integer.MAX_VALUE, IDLE_S, TimeUnit.SECONDS, new SynchronousQueue<>(),
            task -> daemon("seriatim-worker", task));

    private Threads() {}

    static Thread daemon(String name, Runnable task) {
        Thread thread = new Thread(task, name);
        thread.setDaemon(true);
        return thread;
    }

    /** Fails if the thread is interrupted, so that a call does nothing even if it would not have to wait. */
    static void checkInterrupt() throws InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException("the thread was interrupted before the call");
        }
    }

    /** Opens a resource on another thread, so that the caller can be interrupted. It is then closed once it is open. */
    static <T> T open(Supplier<T> open, Consumer<T> close) throws InterruptedException {
        checkInterrupt();
        CompletableFuture<T> opening = CompletableFuture.supplyAsync(open, POOL);
        try {
            return opening.get();
        } catch (InterruptedException interrupt) {
            opening.thenAcceptAsync(close, POOL);
            throw interrupt;
        } catch (ExecutionException failure) {
            throw Failures.onThisThread(failure.getCause());
        }
    }
}
