package dev.plinth.server.clients.api.watch;

import dev.plinth.server.observability.Buckets;
import dev.plinth.server.observability.Histogram;
import dev.plinth.server.observability.Metrics;
import dev.plinth.walio.io.Clock;

/**
 * Measures how long it takes to encode a message of a watch stream and pass it to the socket, by
 * type of message. Any thread. Costs two clock reads and an addition per message.
 */
final class WatchSendTimes {
    enum Kind {
        EVENTS,
        /** A response to a request, or the cancellation of a watcher. */
        CONTROL,
        PROGRESS
    }

    private static final String PREFIX = "etcd_debugging_server_watch_send_loop_";

    private final Clock clock;
    private final Histogram batchSeconds;
    private final Histogram eventSeconds;
    private final Histogram controlSeconds;
    private final Histogram progressSeconds;

    WatchSendTimes(Metrics metrics, Clock clock) {
        this.clock = clock;
        batchSeconds =
                histogram(
                        metrics,
                        "watch_stream_duration_seconds",
                        "The total duration in seconds of running through the send loop watch"
                                + " stream response.");
        eventSeconds =
                histogram(
                        metrics,
                        "watch_stream_duration_per_event_seconds",
                        "The average duration in seconds of running through the send loop watch"
                                + " stream response, per event.");
        controlSeconds =
                histogram(
                        metrics,
                        "control_stream_duration_seconds",
                        "The total duration in seconds of running through the send loop control"
                                + " stream response.");
        progressSeconds =
                histogram(
                        metrics,
                        "progress_duration_seconds",
                        "The total duration in seconds of running through the progress loop"
                                + " control stream response.");
    }

    private static Histogram histogram(Metrics metrics, String name, String help) {
        return metrics.histogram(PREFIX + name, help, Buckets.SYNC_SECONDS);
    }

    /** The start time for a measurement. */
    long now() {
        return clock.monotonicNanos();
    }

    void recordSend(Kind kind, int events, long begunNanos) {
        long took = clock.monotonicNanos() - begunNanos;
        switch (kind) {
            case EVENTS -> {
                batchSeconds.observeNanos(took);
                eventSeconds.observeNanos(took / Math.max(1, events));
            }
            case CONTROL -> controlSeconds.observeNanos(took);
            case PROGRESS -> progressSeconds.observeNanos(took);
        }
    }
}
