package dev.plinth.server.boot;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.DefragmentRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.Sandbox;
import dev.plinth.walio.io.Sandbox.Call;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.nio.file.Path;
import java.util.EnumSet;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A member serves, and starts again, while every system call that it can do without is denied. */
class SandboxIT {
    @Test
    void aMemberDoesWithoutHints(@TempDir Path dir) throws Exception {
        long version = 0;
        for (Errno errno : List.of(Errno.ENOSYS, Errno.EPERM)) {
            Sandbox sandbox = new Sandbox();
            // Without madvise and mincore, which the JVM itself calls.
            EnumSet.range(Call.SYNC_FILE_RANGE, Call.FSTATFS).stream()
                    .filter(call -> call != Call.MADVISE && call != Call.MINCORE)
                    .forEach(call -> sandbox.deny(call, errno));
            long before = version;
            version = sandbox.run(() -> writeAndCheckpoint(dir.resolve("data")));
            assertThat(version).isEqualTo(before + 3);
        }
    }

    /** Returns how often the key has been written. */
    private static long writeAndCheckpoint(Path data) {
        PutRequest put =
                PutRequest.newBuilder()
                        .setKey(ByteString.copyFromUtf8("key"))
                        .setValue(ByteString.copyFrom(new byte[500_000]))
                        .setPrevKv(true)
                        .build();
        try (ServerProcess server = ServerProcess.plinth(data)) {
            ManagedChannel channel =
                    NettyChannelBuilder.forTarget("dns:///" + server.endpoint())
                            .usePlaintext()
                            .build();
            try {
                long version = 0;
                for (int i = 0; i < 3; i++) {
                    version =
                            KVGrpc.newBlockingStub(channel)
                                            .withDeadlineAfter(30, TimeUnit.SECONDS)
                                            .put(put)
                                            .getPrevKv()
                                            .getVersion()
                                    + 1;
                }
                var _ =
                        MaintenanceGrpc.newBlockingStub(channel)
                                .withDeadlineAfter(30, TimeUnit.SECONDS)
                                .defragment(DefragmentRequest.getDefaultInstance());
                return version;
            } finally {
                channel.shutdownNow();
            }
        }
    }
}
