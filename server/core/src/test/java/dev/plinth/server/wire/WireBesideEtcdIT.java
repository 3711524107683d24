package dev.plinth.server.wire;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.ServerProcess;
import java.io.IOException;
import java.nio.file.Path;
import java.util.SplittableRandom;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;

/**
 * Compares HTTP, metrics and the log with those of the real etcd, on one member of each. For a
 * longer run, set {@code -Dplinth.wire.requests=20000}; for other requests, {@code
 * -Dplinth.wire.seed=N}.
 */
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class WireBesideEtcdIT {
    private static final int REQUESTS = Integer.getInteger("plinth.wire.requests", 200);
    private static final long SEED = Long.getLong("plinth.wire.seed", 1);

    @TempDir private static Path dir;
    private static Pair pair;

    @BeforeAll
    static void start() throws IOException {
        pair = Pair.start(dir, "--bcrypt-cost=4", "--unsafe-no-fsync", "--metrics=extensive");
    }

    @AfterAll
    static void stop() {
        if (pair != null) {
            pair.close();
        }
    }

    @Test
    @Order(1)
    void sameTrafficMovesTheSameMetrics() throws Exception {
        MetricComparison metrics = new MetricComparison(pair, new SplittableRandom(SEED));

        metrics.traffic(REQUESTS);
        metrics.series();

        assertThat(metrics.differences()).as("seed %d", SEED).isEmpty();
    }

    @Test
    @Order(2)
    void sameBytesGetTheSameResponses() throws IOException {
        HttpComparison http = new HttpComparison(pair, new SplittableRandom(SEED));

        http.randomRequests(REQUESTS);
        http.malformedRequests();
        http.pipelines();
        http.watches(RandomRequests.SIZES);

        assertThat(http.differences()).as("seed %d", SEED).isEmpty();
    }

    /** This is the last one, because it stops the members. */
    @Test
    @Order(3)
    void sameLifeLeavesTheSameLog() throws IOException {
        HttpComparison http = new HttpComparison(pair, new SplittableRandom(SEED));
        for (ServerProcess member : pair.both()) {
            MemberLife.chores(member, SEED);
            MemberLife.enableAuthentication(member);
        }
        http.tokens(MemberLife.LOGIN);
        for (ServerProcess member : pair.both()) {
            MemberLife.disableAuthentication(member);
            member.stop();
        }

        assertThat(http.differences()).isEmpty();
        assertThat(LogComparison.differences(pair.etcd().log(), pair.plinth().log())).isEmpty();
    }
}
