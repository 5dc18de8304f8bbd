package seriatim.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.function.Function;

/**
 * A client's calls in progress. One thread takes their results from {@code native/src/calls.rs}. It runs none of the
 * program's code, so no callback can delay the session.
 */
final class Calls {
    private final Session session;
    private final Map<Long, Call<?>> pending = new ConcurrentHashMap<>();
    private final Callbacks callbacks = new Callbacks();
    private final Object closing = new Object();
    private boolean isClosed;
    private long lastId;
    /** Completed when the thread has ended; null until a call needs it. */
    private CompletableFuture<Void> dispatcher;

    Calls(Session session) {
        this.session = session;
    }

    /**
     * Begins a call. Its owner stays reachable until it ends. A query takes none of the session's events. Throws only
     * for an invalid argument.
     */
    <T> Call<T> start(Object owner, boolean isQuery, Wire.Writer arguments, Function<byte[], T> decode) {
        byte[] encoded = arguments.toArray();
        synchronized (this) {
            Call<T> call = new Call<>(++lastId, owner, isQuery, decode);
            pending.put(call.id, call);
            try {
                deliver(session.start(session.address, call.id, encoded));
            } catch (SeriatimException failure) {
                fail(call.id, failure);
            } catch (RuntimeException | Error failure) {
                pending.remove(call.id);
                throw failure;
            }
            if (!call.result.isDone() && dispatcher == null) {
                dispatcher = new CompletableFuture<>();
                Threads.daemon("seriatim-calls", this::dispatch).start();
            }
            return call;
        }
    }

    /** Closes the session, and returns once every future is complete. Only the first call reports an error. */
    void close() {
        try {
            synchronized (closing) {
                if (!isClosed) {
                    isClosed = true;
                    session.close(session.address);
                }
            }
        } finally {
            awaitFutures();
        }
    }

    private void awaitFutures() {
        CompletableFuture<Void> ended;
        synchronized (this) {
            ended = dispatcher;
        }
        if (ended != null) {
            ended.thenRunAsync(() -> {}, callbacks).join();
        }
    }

    private void dispatch() {
        try {
            for (byte[] results; (results = session.nextResults(session.address)) != null; ) {
                deliver(results);
            }
            dispatcher.complete(null);
        } catch (RuntimeException | Error failure) {
            abort(failure);
        }
    }

    /** Fails all calls, because nothing waits for them any more. The next call starts another thread. */
    private synchronized void abort(Throwable failure) {
        for (long id : pending.keySet()) {
            try {
                session.abandon(session.address, id);
            } catch (SeriatimException unusable) {
                // After a panic the native half refuses every call.
            }
            fail(id, failure);
        }
        dispatcher.complete(null);
        dispatcher = null;
    }

    private void deliver(byte[] results) {
        for (Wire.Reader in = new Wire.Reader(results); in.hasMore(); ) {
            long id = in.number();
            if (in.flag()) {
                fail(id, Failures.read(in));
            } else {
                pending.get(id).succeed(in.bytes());
                pending.remove(id);
            }
        }
    }

    private void fail(long id, Throwable failure) {
        Call<?> call = pending.remove(id);
        if (call != null) {
            call.result.completeExceptionally(failure);
        }
    }

    /** A call, for which the program either blocks or takes a future. */
    final class Call<T> {
        private final long id;
        private final boolean isQuery;
        private final Function<byte[], T> decode;
        private final CompletableFuture<T> result = new CompletableFuture<>();

        @SuppressWarnings("unused")
        private Object owner;

        private Call(long id, Object owner, boolean isQuery, Function<byte[], T> decode) {
            this.id = id;
            this.isQuery = isQuery;
            this.owner = owner;
            this.decode = decode;
            result.whenComplete((value, failure) -> this.owner = null);
        }

        /** Waits for the result. An interrupt abandons the call, unless the result is already on its way. */
        T await() throws InterruptedException {
            try {
                return result.get();
            } catch (ExecutionException failure) {
                throw Failures.onThisThread(failure.getCause());
            } catch (InterruptedException interrupt) {
                String sent = abandon();
                if (sent != null) {
                    throw new InterruptedException("the call was interrupted. " + sent);
                }
                Throwable failure = result.handle((value, thrown) -> thrown).join();
                Thread.currentThread().interrupt();
                if (failure != null) {
                    throw Failures.onThisThread(failure);
                }
                return result.join();
            } finally {
                markDelivered();
            }
        }

        CompletableFuture<T> future() {
            Future future = new Future();
            if (result.isDone()) {
                future.settle();
            } else {
                result.whenComplete((value, failure) -> callbacks.execute(future::settle));
            }
            return future;
        }

        /** Lets the call's events count towards the last event. */
        private void markDelivered() {
            if (!isQuery) {
                session.delivered(session.address, id);
            }
        }

        private void succeed(byte[] encoded) {
            result.complete(decode.apply(encoded));
        }

        /** Returns what the call has sent, or null if it has ended. */
        private String abandon() {
            byte[] sent = result.isDone() ? null : session.abandon(session.address, id);
            if (sent == null) {
                return null;
            }
            pending.remove(id);
            result.cancel(false);
            return new String(sent, UTF_8);
        }

        /**
         * The program's future. Whoever completes it early, such as {@code orTimeout}, first abandons the call. If that
         * is too late, the call's events have left the queue, so the future gets them instead.
         */
        private final class Future extends CompletableFuture<T> {
            @Override
            public boolean cancel(boolean mayInterrupt) {
                return giveUp() ? super.cancel(mayInterrupt) : isCancelled();
            }

            @Override
            public boolean complete(T value) {
                return giveUp() && super.complete(value);
            }

            @Override
            public boolean completeExceptionally(Throwable failure) {
                Objects.requireNonNull(failure);
                return giveUp() && super.completeExceptionally(failure);
            }

            /** Returns true if the call was abandoned, now or before. Otherwise this future is complete afterwards. */
            private boolean giveUp() {
                abandon();
                settle();
                return result.isCancelled();
            }

            private void settle() {
                Throwable failure = result.handle((value, thrown) -> thrown).join();
                markDelivered(); // first, because the callbacks may store the last event
                if (failure == null) {
                    super.complete(result.join());
                } else if (!result.isCancelled()) {
                    super.completeExceptionally(failure);
                }
            }
        }
    }
}
