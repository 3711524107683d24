package dev.plinth.tools.diagnostics;

import com.google.gson.JsonParseException;
import com.google.protobuf.StringValue;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.Member;
import dev.plinth.api.etcdserverpb.StatusRequest;
import dev.plinth.api.etcdserverpb.StatusResponse;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.keyspaces.admin.KeyspaceCalls;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.mvcc.usage.PrefixLevels;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.server.diagnostics.InsightRequest;
import dev.plinth.server.observability.SafeText;
import dev.plinth.text.RawText;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.EtcdClient;
import io.grpc.Deadline;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Helpers with which Plinth's own {@code ctl} commands read their common flags and call a member.
 * Most of these calls send and return a JSON document in a {@code StringValue}.
 */
public final class MemberRequests {
    private MemberRequests() {}

    /**
     * Builds the request of {@code du} or {@code top} from the command's prefix, {@code --depth}
     * and {@code --limit}.
     *
     * @param intervalMillis the interval of {@code top}; 0 for {@code du}
     */
    static InsightRequest insightRequest(ParsedFlags flags, int intervalMillis)
            throws CommandFailure {
        InsightRequest request =
                new InsightRequest(
                        flags.arguments().isEmpty()
                                ? ""
                                : SafeText.of(RawText.encode(flags.arguments().getFirst())),
                        flags.count("depth", /* min= */ 1, PrefixLevels.DEPTH_MAX),
                        flags.count("limit", /* min= */ 1, InsightRequest.LIMIT_MAX),
                        intervalMillis);
        try {
            // This call checks that all fields are in range.
            var _ = request.validateAndGetLevels();
        } catch (IllegalArgumentException e) {
            throw new CommandFailure(String.valueOf(e.getMessage()));
        }
        return request;
    }

    /** Returns the deadline that is {@code --command-timeout} plus {@code moreMillis} from now. */
    public static Deadline deadline(ParsedFlags flags, long moreMillis) {
        return Deadline.after(flags.nanos("command-timeout"), TimeUnit.NANOSECONDS)
                .offset(moreMillis, TimeUnit.MILLISECONDS);
    }

    static int timeoutMillis(ParsedFlags flags) {
        return Math.clamp(
                TimeUnit.NANOSECONDS.toMillis(flags.nanos("command-timeout")),
                1,
                Integer.MAX_VALUE);
    }

    static StatusResponse status(EtcdClient client, ParsedFlags flags) throws CallFailure {
        return client.call(
                MaintenanceGrpc.getStatusMethod(),
                StatusRequest.getDefaultInstance(),
                deadline(flags, /* moreMillis= */ 0));
    }

    /** Empty if there is no such member, or if it has never started. */
    static List<String> clientUrls(EtcdClient client, ParsedFlags flags, long memberId)
            throws CallFailure {
        return EndpointFindings.fetchMembers(client, flags).stream()
                .filter(member -> member.getID() == memberId)
                .map(Member::getClientURLsList)
                .flatMap(List::stream)
                .toList();
    }

    /** The value of {@code --keyspace}; empty for the main store. */
    static String keyspace(ParsedFlags flags) {
        String name = normalizeKeyspaceName(flags.text("keyspace"));
        return name.equals(Catalog.MAIN) ? "" : name;
    }

    /** Normalizes the name of a keyspace. Like host names, these names ignore case. */
    public static String normalizeKeyspaceName(String typed) {
        return typed.strip().toLowerCase(Locale.ROOT);
    }

    /**
     * Calls one of the {@link InsightCalls} of the store that {@code --keyspace} names.
     *
     * @return null if the main store was called, and the server does not have the method. For a
     *     keyspace, a missing method causes an exception instead
     */
    static <T> @Nullable T callStore(
            EtcdClient client,
            ParsedFlags flags,
            MethodDescriptor<StringValue, StringValue> method,
            Object request,
            @Nullable Deadline deadline,
            Class<T> type)
            throws CallFailure {
        String keyspace = keyspace(flags);
        if (keyspace.isEmpty()) {
            return callIfSupported(client, method, request, deadline, type);
        }
        KeyspaceCalls.ForwardRequest forwarded =
                new KeyspaceCalls.ForwardRequest(
                        keyspace,
                        String.valueOf(method.getBareMethodName()),
                        ResultFormat.json(request));
        return callKeyspaceService(client, KeyspaceCalls.FORWARD, forwarded, deadline, type);
    }

    /**
     * Calls one of the {@link KeyspaceCalls}. The status {@code UNKNOWN} means that the member has
     * refused the request. This method then throws a failure whose message is only the member's
     * reason.
     */
    public static <T> T callKeyspaceService(
            EtcdClient client,
            MethodDescriptor<StringValue, StringValue> method,
            Object request,
            @Nullable Deadline deadline,
            Class<T> type)
            throws CallFailure {
        T response;
        try {
            response = callIfSupported(client, method, request, deadline, type);
        } catch (CallFailure e) {
            String reason = e.status().getDescription();
            throw e.status().getCode() == Status.Code.UNKNOWN && reason != null
                    ? CallFailure.local(reason)
                    : e;
        }
        if (response == null) {
            throw CallFailure.withMessage(
                    Status.UNIMPLEMENTED,
                    "this endpoint does not manage keyspaces: it is etcd, an older Plinth, a proxy,"
                            + " or a keyspace itself. Use a client URL of the main store");
        }
        return response;
    }

    /**
     * Calls a method that takes and returns JSON documents.
     *
     * @return null if the server does not have it: etcd, an older Plinth, or a gRPC proxy
     */
    static <T> @Nullable T callIfSupported(
            EtcdClient client,
            MethodDescriptor<StringValue, StringValue> method,
            Object request,
            @Nullable Deadline deadline,
            Class<T> type)
            throws CallFailure {
        try {
            return InsightCalls.decode(
                    client.call(method, InsightCalls.encode(request), deadline), type);
        } catch (CallFailure e) {
            if (e.status().getCode() == Status.Code.UNIMPLEMENTED) {
                return null;
            }
            throw e;
        } catch (JsonParseException e) {
            throw CallFailure.local("the response is malformed: " + e.getMessage());
        }
    }

    /** Runs a task for each item, all at the same time. Returns the results in the items' order. */
    public static <I, R> List<R> inParallel(List<I> items, Function<I, R> task) {
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            List<CompletableFuture<R>> results =
                    items.stream()
                            .map(item ->
                                    CompletableFuture.supplyAsync(() -> task.apply(item), threads))
                            .toList();
            return results.stream().map(CompletableFuture::join).toList();
        }
    }
}
