package dev.plinth.server.clients.call;

import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.observability.Buckets;
import dev.plinth.server.observability.Histogram;
import dev.plinth.server.observability.Labeled;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.state.apply.RequestValidator;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Records the metric {@code etcd_server_request_duration_seconds}, for reads and for requests that
 * go through the log. As in etcd, a write counts as a success if its entry was applied, even with
 * an error such as a missing lease. An invalid request is not recorded at all. So alerts on {@code
 * success="false"} are about the cluster, and not about its clients. Any thread.
 */
final class RequestSeconds {
    private static final Set<String> INVALID_REQUEST_TEXTS =
            Stream.of(
                            EtcdError.KEY_NOT_PROVIDED,
                            EtcdError.VALUE_PROVIDED,
                            EtcdError.LEASE_PROVIDED,
                            EtcdError.TOO_MANY_OPERATIONS,
                            EtcdError.DUPLICATE_KEY,
                            EtcdError.INVALID_AUTH_TOKEN,
                            EtcdError.AUTHENTICATION_FAILED,
                            EtcdError.AUTH_NOT_ENABLED)
                    .map(error -> ErrorMapping.text(RefusedException.of(error)))
                    .collect(Collectors.toUnmodifiableSet());

    private record Series(Histogram succeeded, Histogram failed, boolean isRead) {}

    private final Labeled<Histogram> seconds;
    private final Series readTxn;

    /**
     * Caches the series by full method name. The value is empty if the metric leaves the method
     * out.
     */
    private final Map<String, Optional<Series>> byMethod = new ConcurrentHashMap<>();

    RequestSeconds(Metrics metrics) {
        seconds =
                metrics.histograms(
                        "etcd_server_request_duration_seconds",
                        "Response latency distribution in seconds for each type.",
                        Buckets.SYNC_SECONDS,
                        "type",
                        "success");
        readTxn = series("ReadonlyTxn", /* isRead= */ true);
    }

    private Series series(String type, boolean isRead) {
        return new Series(seconds.with(type, "true"), seconds.with(type, "false"), isRead);
    }

    /**
     * Whether an error is that of an invalid request. Only the start of its text is compared,
     * because details may follow etcd's text.
     */
    private static boolean isInvalidRequest(Status status) {
        return INVALID_REQUEST_TEXTS.stream()
                .anyMatch(String.valueOf(status.getDescription())::startsWith);
    }

    /** Records a call that has ended after {@code nanos}, unless the metric leaves it out. */
    void record(
            MethodDescriptor<?, ?> method, @Nullable Object request, Status status, long nanos) {
        boolean isReadTxn = request instanceof TxnRequest txn && RequestValidator.isReadOnly(txn);
        Series series = isReadTxn ? readTxn : seriesOf(method);
        if (series == null || (!status.isOk() && isInvalidRequest(status))) {
            return;
        }
        boolean isSuccess = status.isOk() || (!series.isRead() && isApplyError(status));
        (isSuccess ? series.succeeded() : series.failed()).observeNanos(nanos);
    }

    /**
     * Whether an error is of a kind that comes from applying the entry, so that the log itself has
     * worked.
     */
    private static boolean isApplyError(Status status) {
        return switch (status.getCode()) {
            case NOT_FOUND, FAILED_PRECONDITION, OUT_OF_RANGE, PERMISSION_DENIED -> true;
            // A request that is too large is refused before it reaches the log.
            case INVALID_ARGUMENT -> !String.valueOf(status.getDescription()).contains("too large");
            default -> false;
        };
    }

    private @Nullable Series seriesOf(MethodDescriptor<?, ?> method) {
        Optional<Series> known = byMethod.get(method.getFullMethodName());
        if (known == null) {
            String type =
                    type(
                            String.valueOf(method.getServiceName()),
                            String.valueOf(method.getBareMethodName()));
            known =
                    Optional.ofNullable(type)
                            .map(name -> series(name, /* isRead= */ name.equals("Range")));
            byMethod.put(method.getFullMethodName(), known);
        }
        return known.orElse(null);
    }

    /** etcd's name for a request; null for calls that this metric does not include. */
    private static @Nullable String type(String service, String name) {
        return switch (service) {
            case "etcdserverpb.KV" -> name.equals("Compact") ? "Compaction" : name;
            case "etcdserverpb.Lease" ->
                    name.equals("LeaseGrant") || name.equals("LeaseRevoke") ? name : null;
            case "etcdserverpb.Maintenance" -> name.equals("Alarm") ? name : null;
            case "etcdserverpb.Auth" -> name.startsWith("Auth") ? name : "Auth" + name;
            default -> null;
        };
    }
}
