package seriatim.client;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** The library's threads. All are daemons, so none keeps the JVM alive. */
final class Threads {
    /** Runs each task at once, on an idle thread or a new one. */
    static final Executor POOL = Executors.newCachedThreadPool(task -> daemon("seriatim-worker", task));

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
