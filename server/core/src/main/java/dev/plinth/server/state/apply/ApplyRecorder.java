package dev.plinth.server.state.apply;

import com.google.protobuf.Descriptors.FieldDescriptor;
import dev.plinth.api.etcdserverpb.AlarmMember;
import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.observability.Buckets;
import dev.plinth.server.observability.Counter;
import dev.plinth.server.observability.Gauge;
import dev.plinth.server.observability.Histogram;
import dev.plinth.server.observability.Labeled;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.result.ResponseBody;
import dev.plinth.text.GoDuration;
import dev.plinth.walio.io.Clock;
import java.util.HashSet;
import java.util.Locale;
import java.util.Set;

/**
 * Records what was applied and how long it took. It updates metrics and logs requests that were
 * slow or failed, in etcd's wording and without values.
 *
 * <p>Only the apply loop may call {@link #recordApplied} and the methods for leases and alarms. Any
 * thread may call {@link #recordRead}. An entry costs two clock reads and two additions.
 */
public final class ApplyRecorder {
    /**
     * An upper bound for the field numbers of {@code InternalRaftRequest}. The field number
     * identifies the type of a request, and indexes the arrays of histograms below.
     */
    private static final int FIELDS = 2048;

    /** This many disarmed alarms stay in the metrics, with the value 0. */
    private static final int DISARMED_ALARMS_MAX = 64;

    private final Set<String> disarmedAlarms = new HashSet<>();
    private final Clock clock;
    private final RemoteWriteCounter remoteWrites = new RemoteWriteCounter();
    private final long slowNanos;
    private final Log log;
    private final Labeled<Histogram> applySeconds;
    private final Histogram[] successHistograms = new Histogram[FIELDS];
    private final Histogram[] failureHistograms = new Histogram[FIELDS];
    private final Histogram rangeSeconds;
    private final Histogram failedRangeSeconds;
    private final Counter slowApplies;
    private final OperationMetrics operations;
    private final Labeled<Gauge> alarms;
    private final Counter leasesGranted;
    private final Counter leasesRevoked;
    private final Histogram leaseTtlSeconds;

    /**
     * Registers the metrics.
     *
     * @param slowNanos log requests that take longer than this
     */
    public ApplyRecorder(Metrics metrics, Clock clock, long slowNanos, Log log) {
        this.clock = clock;
        this.slowNanos = slowNanos;
        this.log = log;
        applySeconds =
                metrics.histograms(
                        "etcd_server_apply_duration_seconds",
                        "The latency distributions of v2/v3 apply called by backend.",
                        Buckets.doubling(0.0001, 20),
                        "version",
                        "op",
                        "success");
        Labeled<Histogram> rangeTimes =
                metrics.histograms(
                        "etcd_server_range_duration_seconds",
                        "The latency distributions of txn.Range",
                        Buckets.doubling(0.0001, 20),
                        "success");
        rangeSeconds = rangeTimes.with("true");
        failedRangeSeconds = rangeTimes.with("false");
        slowApplies =
                metrics.counter(
                        "etcd_server_slow_apply_total",
                        "The total number of slow apply requests (likely overloaded from slow"
                                + " disk).");
        operations = new OperationMetrics(metrics);
        alarms =
                metrics.gauges(
                        "etcd_debugging_server_alarms",
                        "Alarms for every member in cluster. 1 for 'server_id' label with current"
                                + " ID. 2 for 'alarm_type' label with type of this alarm",
                        "server_id",
                        "alarm_type");
        leasesGranted =
                metrics.counter(
                        "etcd_debugging_lease_granted_total",
                        "The total number of granted leases.");
        leasesRevoked =
                metrics.counter(
                        "etcd_debugging_lease_revoked_total",
                        "The total number of revoked leases.");
        leaseTtlSeconds =
                metrics.histogram(
                        "etcd_debugging_lease_ttl_total",
                        "Bucketed histogram of lease TTLs.",
                        Buckets.doubling(1, 24));
    }

    long now() {
        return clock.monotonicNanos();
    }

    public OperationMetrics operations() {
        return operations;
    }

    /** The counter of applied requests that other members have proposed. */
    public RemoteWriteCounter remoteWrites() {
        return remoteWrites;
    }

    void recordApplied(EntryReader entry, ApplyResult result, long startNanos) {
        long nanos = clock.monotonicNanos() - startNanos;
        remoteWrites.countIfRemote(entry.requestId(), entry.bodyLength());
        // As in etcd, a request for a compacted revision counts as a success.
        RefusedException refusal =
                result instanceof ApplyResult.Refused(RefusedException reason)
                                && reason.error() != EtcdError.COMPACTED
                        ? reason
                        : null;
        histogramFor(entry.requestField(), refusal == null).observeNanos(nanos);
        if (nanos > slowNanos) {
            slowApplies.increment();
            log.warn(
                    "apply request took too long",
                    "took",
                    GoDuration.format(nanos),
                    "expected-duration",
                    GoDuration.format(slowNanos),
                    "prefix",
                    "",
                    "request",
                    RequestText.of(entry.requestId(), entry.requestField(), entry.body()),
                    "response",
                    "size:" + size(result),
                    "error",
                    refusal == null ? "" : String.valueOf(refusal.getMessage()));
        }
        if (refusal != null) {
            log.warn(
                    "failed to apply request",
                    "took",
                    GoDuration.format(nanos),
                    "request",
                    RequestText.of(entry.requestId(), entry.requestField(), entry.body()),
                    "response",
                    "",
                    "error",
                    String.valueOf(refusal.getMessage()));
        }
    }

    private static int size(ApplyResult result) {
        return result instanceof ApplyResult.Done(long _, ResponseBody body) ? body.size() : 0;
    }

    private Histogram histogramFor(int field, boolean isSuccess) {
        Histogram[] all = isSuccess ? successHistograms : failureHistograms;
        if (field < 0 || field >= FIELDS) {
            return applySeconds.with("v3", "unknown", Boolean.toString(isSuccess));
        }
        Histogram known = all[field];
        if (known == null) {
            known = applySeconds.with("v3", operationName(field), Boolean.toString(isSuccess));
            all[field] = known;
        }
        return known;
    }

    /** The operation's name for a field, such as {@code DeleteRange} for {@code delete_range}. */
    static String operationName(int field) {
        FieldDescriptor descriptor = InternalRaftRequest.getDescriptor().findFieldByNumber(field);
        if (descriptor == null) {
            return "unknown";
        }
        StringBuilder name = new StringBuilder();
        for (String word : descriptor.getName().split("_", -1)) {
            name.append(word.substring(0, 1).toUpperCase(Locale.ROOT)).append(word.substring(1));
        }
        return name.toString();
    }

    /**
     * Records a read that did not go through the log.
     *
     * @param kind {@code range} or {@code txn}
     * @param request the request, without values
     * @param responseCount number of key-value pairs found
     */
    public void recordRead(
            String kind,
            Object request,
            int responseCount,
            int responseBytes,
            long nanos,
            boolean isSuccess) {
        if (kind.equals("range")) {
            (isSuccess ? rangeSeconds : failedRangeSeconds).observeNanos(nanos);
        }
        if (nanos > slowNanos) {
            slowApplies.increment();
            log.warn(
                    "apply request took too long",
                    "took",
                    GoDuration.format(nanos),
                    "expected-duration",
                    GoDuration.format(slowNanos),
                    "prefix",
                    "read-only " + kind + " ",
                    "request",
                    RequestText.oneLine(request),
                    "response",
                    "range_response_count:" + responseCount + " size:" + responseBytes);
        }
    }

    /** Records that an alarm was raised or disarmed. */
    void recordAlarm(AlarmMember alarm, boolean isActive) {
        String type =
                alarm.getAlarm() == AlarmType.UNRECOGNIZED
                        ? String.valueOf(alarm.getAlarmValue())
                        : alarm.getAlarm().name();
        String member = Long.toHexString(alarm.getMemberID());
        if (isActive || keepsDisarmed(member + " " + type)) {
            alarms.with(member, type).set(isActive ? 1 : 0);
        } else {
            alarms.remove(member, type);
        }
        log.warn(isActive ? "alarm raised" : "alarm disarmed", "alarm", type, "from", member);
    }

    /** Whether a disarmed alarm keeps its series. Clients can name any member in an alarm. */
    private boolean keepsDisarmed(String alarm) {
        if (disarmedAlarms.size() < DISARMED_ALARMS_MAX) {
            disarmedAlarms.add(alarm);
        }
        return disarmedAlarms.contains(alarm);
    }

    void recordLeaseGrant(long ttlSeconds) {
        leasesGranted.increment();
        leaseTtlSeconds.observe((double) ttlSeconds);
    }

    void recordLeaseRevocation() {
        leasesRevoked.increment();
    }

    Log log() {
        return log;
    }
}
