package dev.plinth.testing.conformance;

import dev.plinth.server.harness.ServerProcess;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;

/** The client against the real etcd. */
@Tag("gate")
class EtcdConformanceIT extends ClientConformance {
    @Override
    ServerProcess start(Path dataDir, String... flags) {
        return ServerProcess.etcd(dataDir, flags);
    }
}
