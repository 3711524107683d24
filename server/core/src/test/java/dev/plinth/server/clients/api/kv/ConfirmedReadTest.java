package dev.plinth.server.clients.api.kv;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.server.clients.api.ServiceSurroundings;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.FakeCall;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Which thread answers a linearizable get. */
final class ConfirmedReadTest {
    private final MemoryBudget memory = new MemoryBudget(1 << 20);
    private final List<Runnable> pool = new ArrayList<>();
    private final FakeCall call = new FakeCall(KVGrpc.getRangeMethod());
    @TempDir private Path folder;
    private ServiceSurroundings around;

    @BeforeEach
    void start() {
        around = new ServiceSurroundings(folder, memory, pool::add);
    }

    @AfterEach
    void stop() {
        around.close();
    }

    private void get() {
        around.start(
                call,
                RangeRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8("k"))
                        .build()
                        .toByteArray());
    }

    @Test
    void callerResponsesIfItNeedNotWait() throws Exception {
        get();
        assertThat(call.end().isOk()).isTrue();
        assertThat(pool).isEmpty();
    }

    /** The caller's thread may be running the raft loop by then. */
    @Test
    void eventLoopAnswersAfterAWaitButNotWithinIt() {
        List<Runnable> loop = new ArrayList<>();
        call.loop = loop::add;
        around.member.confirmsReadsLate = true;
        get();
        around.member.late.getFirst().passed();
        assertThat(call.hasEnded()).isFalse();
        assertThat(pool).isEmpty();
        loop.getFirst().run();
        assertThat(call.end().isOk()).isTrue();
    }
}
