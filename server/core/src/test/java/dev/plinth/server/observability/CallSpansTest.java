package dev.plinth.server.observability;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.server.config.TracingConfig;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.TestClock;
import io.grpc.Status;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class CallSpansTest {

    private static final String TRACE = "0af7651916cd43dd8448eb211c80319c";
    private static final String CALLER = "b7ad6b7169203331";
    private static final long ALL = 1_000_000;

    private static Tracing tracing(String address, long rate, String instance) {
        return Tracing.open(
                new TracingConfig(address, "etcd", instance, rate),
                new TestClock(System::nanoTime, () -> 1_700_000_000_000L),
                QuietLog.create());
    }

    private static void call(Tracing calls, String method, String parent, Status end) {
        Headers headers =
                parent.isEmpty() ? Headers.NONE : Headers.of(List.of("traceparent", parent));
        calls.meterFor(KVGrpc.getPutMethod().toBuilder().setFullMethodName(method).build())
                .onCallStarted(headers)
                .onCallEnded(end);
    }

    @Test
    void spanDescribesTheCall() throws Exception {
        try (SpanReceiver receiver = new SpanReceiver()) {
            try (Tracing tracing = tracing(receiver.address(), ALL, "one")) {
                call(tracing, "etcdserverpb.KV/Put", "", Status.OK);
                call(tracing, "etcdserverpb.KV/Range", "", Status.UNAVAILABLE);
                call(tracing, "etcdserverpb.KV/Range", "", Status.NOT_FOUND);
            }
            SpanReceiver.Received put = receiver.next();
            assertThat(put.name()).isEqualTo("etcdserverpb.KV/Put");
            assertThat(put.kind()).isEqualTo(2);
            assertThat(put.parentId()).isEmpty();
            assertThat(put.lastsSomeTime()).isTrue();
            assertThat(put.statusCode()).isZero();
            assertThat(put.attributes())
                    .containsEntry("rpc.system", "grpc")
                    .containsEntry("rpc.service", "etcdserverpb.KV")
                    .containsEntry("rpc.method", "Put")
                    .containsEntry("rpc.grpc.status_code", "0");
            assertThat(put.resource())
                    .containsEntry("service.name", "etcd")
                    .containsEntry("service.instance.id", "one");
            assertThat(receiver.next().statusCode()).isEqualTo(2);
            SpanReceiver.Received clientsError = receiver.next();
            assertThat(clientsError.statusCode()).isZero();
            assertThat(clientsError.attributes()).containsEntry("rpc.grpc.status_code", "5");
        }
    }

    /**
     * A call is traced if the caller's trace is sampled. Traces that start here are not sampled in
     * this test.
     */
    @Test
    void sampledTraceOfTheCallerIsContinued() throws Exception {
        try (SpanReceiver receiver = new SpanReceiver()) {
            try (Tracing tracing = tracing(receiver.address(), 0, "")) {

                call(tracing, "a/NoParent", "", Status.OK);
                call(tracing, "a/NotSampled", "00-" + TRACE + "-" + CALLER + "-00", Status.OK);
                call(tracing, "a/NoContext", "00-" + TRACE + "-0000-01", Status.OK);
                call(tracing, "a/Sampled", "00-" + TRACE + "-" + CALLER + "-01", Status.OK);
            }
            SpanReceiver.Received span = receiver.next();
            assertThat(span.name()).isEqualTo("a/Sampled");
            assertThat(span.traceId()).isEqualTo(TRACE);
            assertThat(span.parentId()).isEqualTo(CALLER);
            assertThat(span.resource()).doesNotContainKey("service.instance.id");
            assertThat(receiver.isEmpty()).isTrue();
        }
    }

    @Test
    void missingCollectorBlocksNothing() throws Exception {
        String address;
        try (SpanReceiver receiver = new SpanReceiver()) {
            address = receiver.address();
        }
        try (Tracing tracing = tracing(address, ALL, "")) {
            for (int i = 0; i < 10_000; i++) {
                call(tracing, "etcdserverpb.KV/Put", "", Status.OK);
            }
            assertThat(tracing.droppedSpans()).isPositive();
        }
    }

    @Test
    void invalidAddressIsRefused() {
        assertThatThrownBy(() ->
                        Tracing.open(
                                new TracingConfig("a b", "etcd", "", ALL),
                                TestClock.STOPPED,
                                QuietLog.create()))
                .isInstanceOf(IllegalArgumentException.class);
    }
}
