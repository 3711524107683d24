package dev.plinth.server.clients.call;

import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.clients.activity.LazilyDecodedRequest;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.apply.RequestText;
import dev.plinth.server.threads.CpuLimit;
import dev.plinth.server.timeline.SlowCallRecorder;
import dev.plinth.text.GoDuration;
import dev.plinth.walio.io.Clock;
import io.grpc.Status;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.LongPredicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Logs slow calls. For unary calls that took longer than {@code --warning-unary-request-duration},
 * it logs a <i>warning</i> with the request, without values, and the size of the response. For
 * calls on keys that took longer than 100 ms, it logs a <i>trace</i>, which says how long each step
 * took. It also records the duration of calls in a metric. Any thread. A fast call costs one
 * additional clock read.
 *
 * <p>An overloaded member has nothing but slow calls, and describing each would make it slower
 * still. So this logs at most {@value #LINES_PER_SECOND_MAX} lines of each kind per second. They
 * are spread over the second: a line can take half a millisecond, on a thread that all clients wait
 * for.
 *
 * <p>If a client exceeds its fair share, the scheduler holds its calls back, so they are slow by
 * design. Far fewer of those are logged, which leaves the lines to other clients.
 */
public final class SlowCalls {
    static final int LINES_PER_SECOND_MAX = 100;

    /** The most lines of one kind in a burst; see {@link LineLimit}. */
    static final int BURST_LINES_MAX = 5;

    /**
     * The limit per second for logging calls that the scheduler has held back for most of their
     * time.
     */
    static final int HELD_BACK_PER_SECOND_MAX = 5;

    /**
     * The limit of logged calls per second for all stores under one {@link SharedLimit} together.
     */
    static final int SHARED_CALLS_PER_SECOND_MAX = 20;

    /**
     * The limit of logged calls per second for each store under a {@link SharedLimit}, so that a
     * store with a flood of slow calls leaves lines to the others.
     */
    static final int STORE_CALLS_PER_SECOND_MAX = 5;

    /** The limit of logged calls per second in a process that has less than one core. */
    static final int LOW_CPU_CALLS_PER_SECOND_MAX = 1;

    private static final long SECOND_NANOS = 1_000_000_000L;
    private static final long TRACE_THRESHOLD_NANOS = 100_000_000L;

    /** etcd's names for the operations whose steps are logged. */
    private static final Map<String, String> OPERATIONS =
            Map.of(
                    "etcdserverpb.KV/Range", "range",
                    "etcdserverpb.KV/Put", "put",
                    "etcdserverpb.KV/DeleteRange", "delete_range",
                    "etcdserverpb.KV/Txn", "transaction",
                    "etcdserverpb.KV/Compact", "compact");

    private final Clock clock;
    private final long warningThresholdNanos;
    private final Log log;
    private final RequestSeconds durationMetric;
    private final LineLimit traceLimit = new LineLimit(LINES_PER_SECOND_MAX, BURST_LINES_MAX);
    private final LineLimit warningLimit;
    private final LineLimit heldBackLimit = new LineLimit(HELD_BACK_PER_SECOND_MAX, /* burst= */ 1);
    private volatile @Nullable SlowCallRecorder recorder;

    /** Whether a slow call that ends at a given time may be logged at all. */
    private volatile LongPredicate isWithinShare = _ -> true;

    /**
     * Limits the logged calls of a member's keyspaces together. When the member is overloaded, the
     * calls of all of them are slow, and their own limits add up to thousands of lines a second.
     */
    public static final class SharedLimit {
        private final LineLimit calls = new LineLimit(SHARED_CALLS_PER_SECOND_MAX, BURST_LINES_MAX);

        /** Puts a store under this limit. */
        public void add(SlowCalls store) {
            LineLimit own = new LineLimit(STORE_CALLS_PER_SECOND_MAX, BURST_LINES_MAX);
            store.isWithinShare = store.isWithinShare.and(own::tryAcquire).and(calls::tryAcquire);
        }
    }

    /**
     * Limits the lines of one kind to {@code burst} in each period. The length of the period is
     * chosen so that this gives {@code perSecond} lines a second.
     */
    private static final class LineLimit {
        private final int linesMax;
        private final long periodNanos;
        private long period;
        private int lines;

        LineLimit(int perSecond, int burst) {
            this.linesMax = burst;
            this.periodNanos = SECOND_NANOS * burst / perSecond;
        }

        /** Counts a line, and returns whether it may be logged. */
        synchronized boolean tryAcquire(long nowNanos) {
            long nowPeriod = Math.floorDiv(nowNanos, periodNanos);
            lines = nowPeriod == period ? lines + 1 : 1;
            period = nowPeriod;
            return lines <= linesMax;
        }
    }

    /**
     * @param warningThresholdNanos log calls that take longer than this
     */
    public SlowCalls(Clock clock, long warningThresholdNanos, Metrics metrics, Log log) {
        this.durationMetric = new RequestSeconds(metrics);
        this.clock = clock;
        this.warningThresholdNanos = warningThresholdNanos;
        this.log = log;
        // An operator who sets a threshold below 100 ms wants to see whole bursts.
        int burst =
                warningThresholdNanos < TRACE_THRESHOLD_NANOS
                        ? LINES_PER_SECOND_MAX
                        : BURST_LINES_MAX;
        this.warningLimit = new LineLimit(LINES_PER_SECOND_MAX, burst);
    }

    /**
     * Logs fewer calls if the process has less than one core. There, a call is slow once the CPU
     * time of a period is used up. In a new JVM, describing a call costs more than serving it, so
     * the lines would use up the following periods too, and the member would never catch up.
     */
    public void adaptTo(CpuLimit cpu) {
        // As above, a low threshold asks for all lines.
        if (cpu.isBelowOneCore() && warningThresholdNanos >= TRACE_THRESHOLD_NANOS) {
            LineLimit calls = new LineLimit(LOW_CPU_CALLS_PER_SECOND_MAX, /* burst= */ 1);
            isWithinShare = isWithinShare.and(calls::tryAcquire);
        }
    }

    /**
     * Sets the recorder that is told about each read and write, and that explains a slow one in the
     * log field {@code breakdown}.
     */
    public void setRecorder(SlowCallRecorder newRecorder) {
        recorder = newRecorder;
    }

    /** The time on the clock that measures calls. */
    long nowNanos() {
        return clock.monotonicNanos();
    }

    Log log() {
        return log;
    }

    /**
     * Records the duration of a finished call, and logs the call if it was slow. The last three
     * parameters are the components of {@link CallTimes}, which is created only for a slow call.
     *
     * @param waitedNanos how long the call has waited before its work began
     * @param startNanos when the call arrived
     * @param readableNanos when its read could begin, or its write was proposed; 0 if it did
     *     neither
     * @param readDoneNanos when its read was complete; 0 if there was none
     */
    void record(
            Call call,
            @Nullable Object request,
            @Nullable EncodedResponse response,
            Status status,
            long waitedNanos,
            long startNanos,
            long readableNanos,
            long readDoneNanos) {
        long now = clock.monotonicNanos();
        long nanos = now - startNanos;
        durationMetric.record(call.method(), request, status, nanos);
        SlowCallRecorder currentRecorder = recorder;
        if (currentRecorder != null && readableNanos != 0) {
            currentRecorder.record(startNanos, readableNanos, readDoneNanos, now, status.isOk());
        }
        boolean isSlow = nanos > Math.min(TRACE_THRESHOLD_NANOS, warningThresholdNanos);
        if (!isSlow
                || (waitedNanos > nanos / 2 && !heldBackLimit.tryAcquire(now))
                || !isWithinShare.test(now)) {
            return;
        }
        boolean isTraced = nanos > TRACE_THRESHOLD_NANOS && traceLimit.tryAcquire(now);
        boolean isWarned = nanos > warningThresholdNanos && warningLimit.tryAcquire(now);
        if ((!isTraced && !isWarned) || !log.isLoggable(System.Logger.Level.WARNING)) {
            return;
        }
        Instant start = Instant.ofEpochMilli(clock.wallMillis() - nanos / 1_000_000);
        Object message = request instanceof LazilyDecodedRequest kept ? kept.message() : request;
        CallTimes times = new CallTimes(startNanos, readableNanos, readDoneNanos);
        String breakdown =
                currentRecorder == null
                        ? ""
                        : currentRecorder.explain(
                                startNanos, readableNanos, readDoneNanos, now, status.isOk());
        if (isTraced) {
            trace(call.method().getFullMethodName(), message, start, times, now, breakdown);
        }
        if (!isWarned) {
            return;
        }
        Object[] fields = {
            "start time",
            start.toString(),
            "time spent",
            GoDuration.format(nanos),
            "remote",
            Objects.toString(Client.of(call).address(), Client.of(call).origin().address()),
            "response type",
            "/" + call.method().getFullMethodName(),
            "request count",
            requestCount(message),
            "request size",
            message instanceof MessageLite sized ? sized.getSerializedSize() : -1,
            "response size",
            response == null ? -1 : response.size(),
            "request content",
            message == null ? "" : RequestText.oneLine(message)
        };
        log.warn("request stats", withBreakdown(fields, breakdown));
    }

    private static Object[] withBreakdown(Object[] fields, String breakdown) {
        return breakdown.isEmpty()
                ? fields
                : Stream.concat(Stream.of(fields), Stream.of("breakdown", breakdown)).toArray();
    }

    /**
     * How many operations a request may execute, as etcd counts them; -1 if it is not about keys.
     */
    private static int requestCount(@Nullable Object message) {
        return switch (message) {
            case PutRequest _ -> 1;
            case RangeRequest _, DeleteRangeRequest _ -> 0;
            case TxnRequest txn -> Math.max(txn.getSuccessCount(), txn.getFailureCount());
            case null, default -> -1;
        };
    }

    /** Logs the steps of a call that just ended, with their durations. */
    void trace(
            String method,
            @Nullable Object message,
            Instant start,
            CallTimes times,
            long endNanos,
            String breakdown) {
        String operation = OPERATIONS.get(method);
        if (operation == null) {
            return;
        }
        long nanos = endNanos - times.startNanos();
        // Identifies the lines that belong to the same call, like etcd's random number.
        String name = "trace[" + (times.startNanos() & Integer.MAX_VALUE) + "]";
        List<String> steps = new ArrayList<>();
        if (times.readDoneNanos() == 0) {
            // The call has completed no read, so it is logged as a write.
            steps.add(step(name, "process raft request", nanos));
        } else {
            steps.add(
                    step(
                            name,
                            "agreement among raft nodes before linearized reading",
                            times.readableNanos() - times.startNanos()));
            steps.add(
                    step(
                            name,
                            "range keys from index and store",
                            times.readDoneNanos() - times.readableNanos()));
            steps.add(step(name, "send answer", endNanos - times.readDoneNanos()));
        }
        Object[] fields = {
            "detail",
            "{" + (message == null ? "" : RequestText.oneLine(message)) + "}",
            "duration",
            GoDuration.format(nanos),
            "start",
            start.toString(),
            "end",
            start.plusNanos(nanos).toString(),
            "steps",
            steps,
            "step_count",
            steps.size()
        };
        log.info(name + " " + operation, withBreakdown(fields, breakdown));
    }

    private static String step(String name, String what, long nanos) {
        return name + " '" + what + "'  (duration: " + GoDuration.format(nanos) + ")";
    }
}
