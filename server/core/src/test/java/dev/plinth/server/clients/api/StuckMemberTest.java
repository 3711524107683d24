package dev.plinth.server.clients.api;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.replication.member.DiskStatus;
import io.grpc.Status;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class StuckMemberTest {
    @TempDir Path folder;

    private static FakeCall watch(WatchHandler handler) {
        FakeCall call = new FakeCall(WatchGrpc.getWatchMethod());
        WatchCreateRequest.Builder create =
                WatchCreateRequest.newBuilder().setKey(ByteString.copyFromUtf8("k"));
        call.start(
                handler, WatchRequest.newBuilder().setCreateRequest(create).build().toByteArray());
        return call;
    }

    /** etcd's Go client compares the whole text. */
    private static void assertSentAway(FakeCall call) {
        assertThat(call.end().getCode()).isEqualTo(Status.Code.UNAVAILABLE);
        assertThat(call.end().getDescription()).isEqualTo("there is no connection available");
    }

    @Test
    void watchesEndWithTheErrorAfterWhichClientsResumeElsewhere() throws Exception {
        try (var around =
                new ServiceSurroundings(folder, new MemoryBudget(1 << 20), Runnable::run)) {
            WatchHandler handler = around.newWatchHandler();
            FakeCall open = watch(handler);
            assertThat(open.hasEnded()).isFalse();

            around.member.disk =
                    new DiskStatus(
                            1,
                            1,
                            1,
                            /* isHidden= */ false,
                            /* isBlocked= */ true,
                            /* isStuck= */ true);
            around.member.whileStuck.run();
            around.timer.submit(() -> {}).get();

            assertSentAway(open);
            assertSentAway(watch(handler));
            assertThat(around.store.watchHub().watcherCount()).isZero();
        }
    }
}
