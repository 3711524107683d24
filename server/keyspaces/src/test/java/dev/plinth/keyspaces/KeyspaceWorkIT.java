package dev.plinth.keyspaces;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.LoopbackPorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * One count of operations tells a process when to lower its compilers, and whether it is idle
 * enough for a full collection. The first is quick to see from outside.
 */
@Timeout(180)
class KeyspaceWorkIT {
    private static final int NICE_COLUMN = 16;

    @Test
    void callsInAKeyspaceCountAsWorkOfTheProcess(@TempDir Path dir) throws IOException {
        assumeTrue(Runtime.getRuntime().availableProcessors() > 1);
        try (ClusterNode member = ClusterNode.plinth("a", dir)) {
            member.start(ClusterNode.cluster(List.of(member)), "new", List.of());
            Path compiler = quickCompiler(member.process().awaitReady().handle().pid());
            int first = nice(compiler);
            assumeTrue(first < 19);
            int port = LoopbackPorts.free();
            CatalogIT.create(member, "shop", port);
            PutRequest put = PutRequest.newBuilder().setKey(ByteString.copyFromUtf8("k")).build();
            // The calls' deadline ends this loop if the compiler is never lowered.
            CatalogIT.inKeyspace(
                    port,
                    keys -> {
                        while (nice(compiler) == first) {
                            var _ = keys.put(put);
                        }
                    });
            assertThat(nice(compiler)).isGreaterThan(first);
        }
    }

    private static Path quickCompiler(long pid) throws IOException {
        try (Stream<Path> threads = Files.list(Path.of("/proc/" + pid + "/task"))) {
            return threads.filter(each -> stat(each).contains("(C1 Compiler"))
                    .findFirst()
                    .orElseThrow();
        }
    }

    private static int nice(Path thread) {
        String stat = stat(thread);
        return Integer.parseInt(
                stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1)[NICE_COLUMN]);
    }

    /** Empty if the thread has ended. */
    private static String stat(Path thread) {
        try {
            return Files.readString(thread.resolve("stat"));
        } catch (IOException _) {
            return "";
        }
    }
}
