package dev.plinth.client;

import dev.plinth.client.engine.WatchMultiplexer;
import java.util.concurrent.Executor;
import java.util.concurrent.Flow;
import java.util.function.Consumer;

/**
 * Watches keys for changes. All watches share one stream, survive the loss of servers, and deliver
 * every change exactly once, in order of revisions. If the {@link CallOptions} require a leader,
 * the watches end when their server loses the leader; otherwise they wait for a new one.
 */
public final class Watches {
    private final Kv kv;
    private final WatchMultiplexer multiplexer;
    private final long bufferBytes;
    private final Namespace namespace;

    /** Starts a virtual thread for each task. */
    private final Executor executor;

    Watches(
            Kv kv,
            WatchMultiplexer multiplexer,
            long bufferBytes,
            Namespace namespace,
            Executor executor) {
        this.kv = kv;
        this.multiplexer = multiplexer;
        this.bufferBytes = bufferBytes;
        this.namespace = namespace;
        this.executor = executor;
    }

    /**
     * Opens a watch whose cursor blocks until a signal arrives, which suits virtual threads. This
     * call does not wait for the server.
     */
    public WatchCursor open(WatchSpec spec) {
        WatchQueue queue = new WatchQueue(namespace, bufferBytes);
        return new WatchCursor(
                multiplexer, queue, multiplexer.watch(spec.toRequest(namespace), queue));
    }

    /**
     * Lists the current keys of a range, then delivers every later change. The cursor blocks until
     * a signal arrives. Memory use does not depend on the number of keys.
     */
    public ListCursor listAndWatch(KeyRange keys) {
        return new ListCursor(kv, this, keys);
    }

    /**
     * Opens a watch with callbacks. They run one at a time on a separate virtual thread and may
     * block; changes are buffered meanwhile.
     *
     * @param onSignal receives the signals; if it throws, the watch ends without {@code onEnd}
     * @param onEnd receives the reason for the end, as the last callback; {@link
     *     EtcdException.Cancelled} if the handle or the client was closed
     */
    public WatchHandle listen(
            WatchSpec spec, Consumer<WatchSignal> onSignal, Consumer<EtcdException> onEnd) {
        WatchCursor cursor = open(spec);
        executor.execute(() -> {
            try (cursor) {
                while (true) {
                    WatchSignal signal;
                    try {
                        signal = cursor.next();
                    } catch (EtcdException e) {
                        onEnd.accept(e);
                        return;
                    }
                    onSignal.accept(signal);
                }
            }
        });
        return new WatchHandle(cursor);
    }

    /**
     * Offers watches as reactive streams. Each subscriber gets a separate watch, which starts when
     * it subscribes and delivers as much as the subscriber requests. The end of a watch is reported
     * through {@code onError}.
     */
    public Flow.Publisher<WatchSignal> publish(WatchSpec spec) {
        return subscriber -> {
            WatchSubscription subscription = new WatchSubscription(open(spec), subscriber);
            executor.execute(subscription::run);
        };
    }

    /**
     * Asks the server to report the progress of all watches that share a stream with those opened
     * here. The server may not respond while it still has changes to send.
     */
    public void requestProgress() {
        multiplexer.requestProgress();
    }
}
