package dev.plinth.server.clients.api;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.replication.member.DiskStatus;
import dev.plinth.server.rpc.Headers;
import io.grpc.Status;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class StuckMemberTest {
    private static final DiskStatus STUCK =
            new DiskStatus(
                    1, 0, 1, 1, /* isHidden= */ false, /* isBlocked= */ true, /* isStuck= */ true);

    @TempDir Path folder;
    private ServiceSurroundings around;

    @BeforeEach
    void start() {
        around = new ServiceSurroundings(folder, new MemoryBudget(1 << 20), Runnable::run);
    }

    @AfterEach
    void stop() {
        around.close();
    }

    private FakeCall watch(Headers headers) {
        WatchCreateRequest.Builder create =
                WatchCreateRequest.newBuilder().setKey(ByteString.copyFromUtf8("k"));
        return around.call(
                WatchGrpc.getWatchMethod(),
                headers,
                WatchRequest.newBuilder().setCreateRequest(create).build());
    }

    /** etcd's Go client compares the whole text. */
    private static void assertSentAway(FakeCall call) {
        assertThat(call.end().getCode()).isEqualTo(Status.Code.UNAVAILABLE);
        assertThat(call.end().getDescription()).isEqualTo("there is no connection available");
        assertThat(call.isRefusedUnprocessed).isFalse();
    }

    @Test
    void watchesEndWithTheErrorAfterWhichClientsResumeElsewhere() throws Exception {
        FakeCall open = watch(Headers.NONE);
        assertThat(open.hasEnded()).isFalse();

        around.member.disk = STUCK;
        around.member.whileStuck.run();
        around.timer.submit(() -> {}).get();

        assertSentAway(open);
        assertSentAway(watch(Headers.NONE));
        assertThat(around.store.watchHub().watcherCount()).isZero();
    }

    @Test
    void watchWithATokenIsRefusedSoThatGrpcRepeatsItWithoutALogin() {
        around.enableAuth();
        Headers headers = around.headersOf("root");
        around.member.disk = STUCK;
        assertThat(watch(headers).isRefusedUnprocessed).isTrue();
    }
}
