package dev.plinth.proxy;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.server.clients.http.GeneratedPages;
import dev.plinth.server.clients.http.GeneratedPages.Page;
import dev.plinth.server.observability.ExpositionFormat;
import dev.plinth.server.observability.Metrics;
import dev.plinth.text.JsonStrings;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.BlockingClientCall;
import io.grpc.stub.ClientCalls;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * The proxy's HTTP pages: health and metrics, both of the cluster and of the proxy itself.
 *
 * @param self connects to this proxy, like its clients do
 * @param memberMetrics reads the metrics of a member
 */
record ProxyPages(
        Channel cluster, Channel self, MemberMetricsReader memberMetrics, Metrics metrics) {
    private static final String TEXT = "text/plain; charset=utf-8";
    private static final long READ_TIMEOUT_SECONDS = 1;
    private static final long WATCH_TIMEOUT_SECONDS = 3;
    private static final ByteString PROBE_KEY = ByteString.copyFromUtf8("a");

    GeneratedPages pages(Executor background) {
        return new GeneratedPages(
                Map.of(
                        "/metrics",
                        memberMetrics::fetchPage,
                        "/health",
                        () -> health(checkRead(cluster)),
                        "/proxy/metrics",
                        this::ownMetrics,
                        "/proxy/health",
                        () -> health(checkOwnHealth())),
                background);
    }

    private Page ownMetrics() {
        ExpositionFormat form = ExpositionFormat.PROMETHEUS;
        return new Page(200, form.contentType(), form.write(metrics));
    }

    /** Returns the health page. An empty {@code failure} means that the check has passed. */
    private static Page health(String failure) {
        String text =
                "{\"health\":\"%s\",\"reason\":%s}"
                        .formatted(failure.isEmpty(), JsonStrings.quote(failure));
        return new Page(failure.isEmpty() ? 200 : 503, TEXT, text);
    }

    /**
     * Makes a read and returns why it failed; empty if it did not fail. A lack of permission does
     * not count, because it shows that the server works.
     */
    private static String checkRead(Channel server) {
        try {
            var _ =
                    ClientCalls.blockingUnaryCall(
                            server,
                            KVGrpc.getRangeMethod(),
                            CallOptions.DEFAULT.withDeadlineAfter(
                                    READ_TIMEOUT_SECONDS, TimeUnit.SECONDS),
                            RangeRequest.newBuilder().setKey(PROBE_KEY).build());
            return "";
        } catch (StatusRuntimeException e) {
            return e.getStatus().getCode() == Status.Code.PERMISSION_DENIED
                    ? ""
                    : "GET ERROR:" + e.getStatus().getDescription();
        }
    }

    /**
     * Makes a read and creates a watch through this proxy. Returns why that failed; empty if it did
     * not fail.
     */
    private String checkOwnHealth() {
        String failure = checkRead(self);
        if (!failure.isEmpty()) {
            return failure;
        }
        BlockingClientCall<WatchRequest, WatchResponse> watch =
                ClientCalls.blockingBidiStreamingCall(
                        self, WatchGrpc.getWatchMethod(), CallOptions.DEFAULT);
        try {
            watch.write(
                    WatchRequest.newBuilder()
                            .setCreateRequest(WatchCreateRequest.newBuilder().setKey(PROBE_KEY))
                            .build());
            return watch.read(WATCH_TIMEOUT_SECONDS, TimeUnit.SECONDS) == null ? "WATCH ENDED" : "";
        } catch (TimeoutException _) {
            return "WATCH TIMEOUT";
        } catch (StatusException e) {
            return "WATCH ERROR:" + e.getStatus().getDescription();
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            return "INTERRUPTED";
        } finally {
            watch.cancel("the answer is known", null);
        }
    }
}
