package dev.plinth.server.clients.fair;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.RangeQuery;
import dev.plinth.mvcc.ReadView;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.server.clients.call.Callers;
import dev.plinth.server.clients.call.Client;
import dev.plinth.server.clients.call.ExemptRequests;
import dev.plinth.server.clients.encoding.RequestDecoder;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.state.auth.RequestRights;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.MethodDescriptor;
import io.grpc.StatusRuntimeException;
import io.grpc.health.v1.HealthGrpc;
import java.util.Map;
import java.util.function.BiPredicate;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Looks at the keys of a request to decide which rate limits apply to it. Health checks and
 * compactions are exempt. A limit for a prefix applies to the requests with a key that starts with
 * the prefix. For a range, only its first key is compared with the prefix.
 */
public final class RateLimitMatcher {
    static final int EXEMPT_BYTES_MAX = ExemptRequests.BYTES_MAX;

    /**
     * The key that etcd's tools read as a health check. Kubernetes' API server puts its prefix in
     * front.
     */
    private static final ByteString HEALTH_KEY = ByteString.copyFromUtf8("health");

    private static final ByteString HEALTH_SUFFIX = ByteString.copyFromUtf8("/health");

    /** The key through which Kubernetes' API servers agree on a compaction. */
    private static final ByteString COMPACTION_KEY = ByteString.copyFromUtf8("compact_rev_key");

    private static final Map<String, ExemptRequests> EXEMPT =
            Map.ofEntries(
                    exempt(KVGrpc.getRangeMethod(), RateLimitMatcher::isExempt),
                    exempt(KVGrpc.getTxnMethod(), RateLimitMatcher::isExempt),
                    exempt(KVGrpc.getCompactMethod(), _ -> true),
                    exempt(HealthGrpc.getCheckMethod(), _ -> true),
                    exempt(
                            MaintenanceGrpc.getAlarmMethod(),
                            alarm -> alarm.getAction() == AlarmRequest.AlarmAction.GET));

    private final AuthStore auth;
    private final RequestRights rights;
    private final KeyValueStore store;

    RateLimitMatcher(AuthStore auth, RequestRights rights, KeyValueStore store) {
        this.auth = auth;
        this.rights = rights;
        this.store = store;
    }

    /**
     * Whether no rate limit applies to a request. An API server's prefix can be anything, so only
     * the store can tell its health check from the read of an object named "health": the key of a
     * health check does not exist. Only such a request costs a look into the index.
     */
    boolean isExemptFromLimits(Call call, Message request) {
        if (!isExempt(request)) {
            return false;
        }
        if (request instanceof RangeRequest get && !get.getKey().equals(HEALTH_KEY)) {
            // A caller without permission must not learn from a delay whether the key exists.
            return get.getRevision() <= 0 && !(isPermitted(call, get) && exists(get.getKey()));
        }
        return true;
    }

    private boolean exists(ByteString key) {
        RangeQuery query = RangeQuery.count(key.toByteArray(), /* end= */ null, /* revision= */ 0);
        try (ReadView view = store.read()) {
            return view.range(query).count() > 0;
        } catch (DatabaseException.NotOpen _) {
            // The store is stopping, which the read itself will report.
            return false;
        }
    }

    /** Whether a request looks like a health check, or prepares a compaction. */
    public static boolean isExempt(Message request) {
        if (request instanceof RangeRequest get) {
            return get.getRangeEnd().isEmpty()
                    && (get.getKey().equals(HEALTH_KEY) || get.getKey().endsWith(HEALTH_SUFFIX));
        }
        // A transaction is exempt if it uses the compaction key, and no other key or range.
        return request instanceof TxnRequest
                && anyKeyMatches(request, (key, _) -> key.equals(COMPACTION_KEY))
                && !anyKeyMatches(
                        request, (key, end) -> !key.equals(COMPACTION_KEY) || !end.isEmpty());
    }

    /** Returns the test for a method's exempt requests; null if the method has none. */
    public static @Nullable ExemptRequests exemptRequestsOf(MethodDescriptor<?, ?> method) {
        return EXEMPT.get(method.getFullMethodName());
    }

    private static <Q extends Message> Map.Entry<String, ExemptRequests> exempt(
            MethodDescriptor<Q, ?> method, Predicate<Q> isExempt) {
        RequestDecoder<Q> decoder = RequestDecoder.of(method);
        return Map.entry(
                method.getFullMethodName(),
                request -> {
                    try {
                        return isExempt.test(decoder.decode(request, 0, request.length));
                    } catch (StatusRuntimeException _) {
                        return false;
                    }
                });
    }

    /**
     * Whether a request has a key with this prefix, and its caller has the permissions for the
     * request. A caller without them must not use up the limit of those who have them.
     */
    boolean countsAgainstPrefixLimit(Call call, Message request, String prefix) {
        ByteString start = ByteString.copyFromUtf8(prefix);
        return anyKeyMatches(request, (key, _) -> key.startsWith(start))
                && isPermitted(call, request);
    }

    private boolean isPermitted(Call call, Message request) {
        try {
            if (auth.isEnabled()) {
                checkPermissions(request, caller(call));
            }
            return true;
        } catch (RefusedException _) {
            return false;
        }
    }

    private Caller caller(Call call) throws RefusedException {
        String token = Callers.token(call.headers());
        if (token != null) {
            return auth.callerOfToken(token);
        }
        String certificateUser = Client.certificateUser(call);
        return certificateUser == null ? Caller.NOBODY : auth.callerOfCertificate(certificateUser);
    }

    /** Throws if the caller lacks a permission for the request. */
    private void checkPermissions(Message request, Caller caller) throws RefusedException {
        switch (request) {
            case RangeRequest range -> rights.check(range, caller);
            case PutRequest put -> rights.check(put, caller);
            case DeleteRangeRequest delete -> rights.check(delete, caller);
            case TxnRequest txn -> rights.check(txn, caller);
            case WatchCreateRequest watch ->
                    auth.checkRead(caller, watch.getKey(), watch.getRangeEnd());
            default -> {}
        }
    }

    /**
     * Whether any key of a request passes a test.
     *
     * @param isWanted gets each key with the end of its range
     */
    private static boolean anyKeyMatches(
            Message request, BiPredicate<ByteString, ByteString> isWanted) {
        return switch (request) {
            case RangeRequest range -> isWanted.test(range.getKey(), range.getRangeEnd());
            case PutRequest put -> isWanted.test(put.getKey(), ByteString.EMPTY);
            case DeleteRangeRequest delete -> isWanted.test(delete.getKey(), delete.getRangeEnd());
            case WatchCreateRequest watch -> isWanted.test(watch.getKey(), watch.getRangeEnd());
            case TxnRequest txn ->
                    txn.getCompareList().stream()
                                    .anyMatch(one -> isWanted.test(one.getKey(), one.getRangeEnd()))
                            || txn.getSuccessList().stream()
                                    .anyMatch(one -> anyKeyMatches(one, isWanted))
                            || txn.getFailureList().stream()
                                    .anyMatch(one -> anyKeyMatches(one, isWanted));
            case RequestOp operation ->
                    switch (operation.getRequestCase()) {
                        case REQUEST_RANGE -> anyKeyMatches(operation.getRequestRange(), isWanted);
                        case REQUEST_PUT -> anyKeyMatches(operation.getRequestPut(), isWanted);
                        case REQUEST_DELETE_RANGE ->
                                anyKeyMatches(operation.getRequestDeleteRange(), isWanted);
                        case REQUEST_TXN -> anyKeyMatches(operation.getRequestTxn(), isWanted);
                        case REQUEST_NOT_SET -> false;
                    };
            default -> false;
        };
    }
}
