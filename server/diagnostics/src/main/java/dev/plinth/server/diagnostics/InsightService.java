package dev.plinth.server.diagnostics;

import com.google.gson.JsonParseException;
import com.google.protobuf.StringValue;
import dev.plinth.mvcc.error.MvccException;
import dev.plinth.mvcc.usage.PrefixLevels;
import dev.plinth.mvcc.usage.UsageTally;
import dev.plinth.server.clients.activity.CallObservers;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.Reservation;
import dev.plinth.server.clients.call.MemberState;
import dev.plinth.server.clients.call.UnaryCall;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.policy.CallQuota;
import dev.plinth.server.config.Build;
import dev.plinth.server.diagnostics.latency.SlowCallAnalyzer;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.observability.ExpositionFormat;
import dev.plinth.server.observability.SafeText;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.apply.MvccRefusals;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.walio.io.Clock;
import io.grpc.Status;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Serves {@code plinth ctl du}, {@code top} and {@code doctor} from this member's own state. */
final class InsightService {
    /**
     * How many calls of one method may run at a time, since each takes memory and processor time.
     */
    static final int CONCURRENT_MAX = 4;

    /** How often {@code top} checks whether its caller has cancelled the call. */
    private static final long CANCELLATION_CHECK_NANOS = 200_000_000L;

    /** The heap bytes of one row in the tables of {@code du}, without the row's name. */
    private static final long ROW_BYTES = 160;

    /** The tables of {@code du} take at most this many times the size of the key index. */
    private static final long TABLES_TO_INDEX_RATIO_MAX = 12;

    private interface Work {
        Object run(InsightRequest request, PrefixLevels levels, UnaryCall call)
                throws InterruptedException, RefusedException;
    }

    private final ServiceContext context;
    private final MemberState state;
    private final @Nullable SlowCallAnalyzer slowCalls;

    private final Semaphore duPermits = new Semaphore(CONCURRENT_MAX);
    private final Semaphore topPermits = new Semaphore(CONCURRENT_MAX);
    private final Semaphore doctorPermits = new Semaphore(CONCURRENT_MAX);

    InsightService(ServiceContext context, @Nullable SlowCallAnalyzer slowCalls) {
        this.slowCalls = slowCalls;
        this.context = context;
        this.state = context.state();
    }

    /** Responds with a {@link SpaceReport}: how much space each key prefix takes. */
    void du(StringValue request, UnaryCall call) {
        serve(
                request,
                call,
                duPermits,
                context.threads().computations(),
                (decoded, levels, _) -> measureSpace(decoded, levels));
    }

    /**
     * Measures the space by prefix. Any number of keyspaces may do this at once, so a keyspace
     * first reserves memory for its tables.
     */
    private SpaceReport measureSpace(InsightRequest request, PrefixLevels levels)
            throws InterruptedException, RefusedException {
        try (Reservation tableMemory = new Reservation(context.memory(), MemoryBudget.Use.READS)) {
            // True for a keyspace.
            if (state.policy().chargesBuffers()) {
                long tableBytesMax = UsageTally.GROUPS_MAX * (ROW_BYTES + levels.relevantBytes());
                tableMemory.acquire(
                        Math.min(
                                tableBytesMax,
                                TABLES_TO_INDEX_RATIO_MAX * state.store().indexUsedBytes()));
            }
            return SpaceReport.of(
                    state.store().usage(levels, request.limit()), /* hasHistory= */ true);
        }
    }

    /** Observes the calls for an interval, and responds with a {@link TrafficReport}. */
    void top(StringValue request, UnaryCall call) {
        serve(
                request,
                call,
                topPermits,
                context.threads().background(),
                this::recordTrafficWithinQuota);
    }

    /** Applies the doctor's rules, and responds with {@link MemberFindings}. */
    void doctor(StringValue request, UnaryCall call) {
        serve(
                request,
                call,
                doctorPermits,
                context.threads().background(),
                (decoded, _, _) ->
                        RuleEvaluation.evaluate(
                                facts(),
                                slowCalls == null
                                        ? null
                                        : slowCalls.report(decoded.recentSeconds())));
    }

    private void serve(
            StringValue message, UnaryCall call, Semaphore permits, Executor executor, Work work) {

        InsightRequest request;
        PrefixLevels levels;
        try {
            request = InsightCalls.decode(message, InsightRequest.class);
            levels = request.validateAndGetLevels();
        } catch (JsonParseException | IllegalArgumentException e) {
            call.fail(Status.INVALID_ARGUMENT.withDescription(firstLine(e)));
            return;
        }
        if (!permits.tryAcquire()) {
            call.fail(
                    Status.RESOURCE_EXHAUSTED.withDescription(
                            CONCURRENT_MAX
                                    + " such calls are already running on this member; try again later"));
            return;
        }
        executor.execute(() -> run(request, levels, call, permits, work));
    }

    private static String firstLine(RuntimeException e) {
        return SafeText.of(String.valueOf(e.getMessage()).lines().findFirst().orElse(""));
    }

    private void run(
            InsightRequest request,
            PrefixLevels levels,
            UnaryCall call,
            Semaphore permits,
            Work work) {
        try {
            Object document;
            try {
                if (call.isCancelled()) {
                    call.fail(Status.CANCELLED);
                    return;
                }
                document = work.run(request, levels, call);
            } finally {
                // Release the permit before responding, because the caller may send its next
                // request at once.
                permits.release();
            }
            InsightCalls.respond(call, document);
        } catch (MvccException refused) {
            call.refuse(MvccRefusals.refusal(refused));
        } catch (RefusedException refused) {
            call.refuse(refused);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            call.fail(EtcdError.STOPPED.status());
        } catch (RuntimeException | Error fault) {
            // No one else would end the call.
            call.failWith(fault);
        }
    }

    /**
     * Records the traffic, and charges the recorder's tables to the store's quota, because the
     * tables of all keyspaces together must fit into the heap.
     */
    private TrafficReport recordTrafficWithinQuota(
            InsightRequest request, PrefixLevels levels, UnaryCall call)
            throws InterruptedException, RefusedException {
        CallQuota quota = state.policy().callQuota();
        long bytes = TrafficRecorder.heapBytesMax(levels);
        quota.charge(bytes, /* isExempt= */ false);
        try {
            return recordTraffic(request, levels, call);
        } finally {
            quota.release(bytes);
        }
    }

    private TrafficReport recordTraffic(InsightRequest request, PrefixLevels levels, UnaryCall call)
            throws InterruptedException {
        CallObservers observers = context.measurements().observers();
        Clock clock = context.measurements().clock();
        // The recorder draws a random number for each call. The member's own generator is a secure
        // one, which is too slow for that.
        TrafficRecorder recorder =
                new TrafficRecorder(
                        observers,
                        levels,
                        InsightCalls.TOP.getFullMethodName(),
                        clock,
                        () -> ThreadLocalRandom.current().nextInt());
        long nanosLeft = TimeUnit.MILLISECONDS.toNanos(request.millis());
        long end = clock.monotonicNanos() + nanosLeft;
        observers.add(recorder);
        try {
            for (; nanosLeft > 0 && !call.isCancelled(); nanosLeft = end - clock.monotonicNanos()) {
                TimeUnit.NANOSECONDS.sleep(Math.min(nanosLeft, CANCELLATION_CHECK_NANOS));
            }
        } finally {
            observers.remove(recorder);
        }
        return recorder.finish(MemberIds.text(state.member().memberId()), request.limit());
    }

    private MemberFacts facts() {
        LocalMember member = state.member();
        return new MemberFacts(
                MemberIds.text(member.memberId()),
                "Plinth " + Build.OWN.version() + " as etcd " + member.serverVersion(),
                new MetricsPage(
                        ExpositionFormat.PROMETHEUS.write(context.measurements().metrics())),
                member.members().stream()
                        .filter(other -> other.id() != member.memberId())
                        .collect(
                                Collectors.toMap(
                                        other -> MemberIds.text(other.id()), ClusterMember::name)),
                state.alarms().active().stream()
                        .map(alarm -> alarm.getAlarm().name())
                        .collect(Collectors.toSet()),
                context.limits().electionTimeoutNanos() / 1e9,
                context.measurements().clock().wallMillis() / 1000);
    }
}
