package dev.plinth.server.sim.files;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.Http;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.ServerProcess;
import dev.plinth.server.sim.ServerSimulationCampaign;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.walio.peers.Peers;
import dev.plinth.walio.peers.Sizes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * The real etcd takes over the files of simulated members that have crashed. This confirms the
 * model that {@link DirectoryCheck} applies to all crashes. {@code -Dplinth.etcd.samples=N} sets
 * the number of clusters of each size.
 */
@Timeout(300)
class EtcdOnCrashedFilesTest {
    private static final int SAMPLES = Integer.getInteger("plinth.etcd.samples", Sizes.of(1, 10));
    private static final int FILLER_BYTES = 1_000_000;

    @TempDir Path folder;

    private final List<List<String>> flags = new ArrayList<>();
    private final List<ServerProcess> running = new ArrayList<>();

    @BeforeAll
    static void quiet() {
        ServerSimulationCampaign.quietLog();
    }

    @AfterAll
    static void loud() {
        ServerSimulationCampaign.usualLog();
    }

    @AfterEach
    void killAll() {
        running.forEach(ServerProcess::close);
    }

    static LongStream singleMembers() {
        return seedsWith(1);
    }

    static LongStream threeMembers() {
        return seedsWith(3);
    }

    private static LongStream seedsWith(int members) {
        return LongStream.iterate(1, seed -> seed + 1)
                .filter(seed -> SimulationOptions.draw(seed).members() == members)
                .limit(SAMPLES);
    }

    @ParameterizedTest
    @MethodSource("threeMembers")
    void etcdClusterHasAllAcknowledgedKeysAndRestarts(long seed) throws IOException {
        List<String> keys = simulate(seed);
        startAll(keys);
        restartAfterPut(keys);
    }

    /** etcd only uses a temporary file that it has found when it fills a segment of 64 MB. */
    @ParameterizedTest
    @MethodSource("singleMembers")
    void etcdRestartsInASegmentThatItHasMadeFromALeftover(long seed) throws IOException {
        List<String> keys = simulate(seed);
        // Its first new segment is 0.tmp, and its second is 1.tmp.
        int wanted = filesEndingWith(".wal").size() + (filesEndingWith("1.tmp").isEmpty() ? 1 : 2);
        startAll(keys);
        // This goes into the log, but not into the database.
        String filler =
                "{\"compare\":[{\"target\":\"VALUE\",\"key\":\"AA==\",\"value\":\"%s\"}],"
                                .formatted(base64("x".repeat(FILLER_BYTES)))
                        + "\"success\":[{\"request_put\":{\"key\":\"AA==\"}}]}";
        while (filesEndingWith(".wal").size() < wanted) {
            assertThat(Http.post(running.getFirst(), "/v3/kv/txn", filler)).contains("revision");
        }
        restartAfterPut(keys);
    }

    private List<String> simulate(long seed) throws IOException {
        var _ = Peers.etcd(); // Without etcd, this skips the test before the costly part.
        SimulationOptions options = SimulationOptions.draw(seed);
        List<String> urls =
                Stream.generate(() -> "http://127.0.0.1:" + LoopbackPorts.free())
                        .limit(options.members())
                        .toList();
        CrashedCluster cluster = new CrashedCluster(options, urls);
        List<String> keys = new ArrayList<>(cluster.run());
        for (int i = 0; i < urls.size(); i++) {
            cluster.copy(i, folder.resolve("m" + i));
            List<String> own = new ArrayList<>(cluster.identityFlags(i));
            own.addAll(
                    List.of(
                            "--data-dir=m" + i,
                            "--listen-peer-urls=" + urls.get(i),
                            "--max-wals=0"));
            flags.add(own);
        }
        return keys;
    }

    private void startAll(List<String> expectedKeys) {
        for (List<String> own : flags) {
            int port = LoopbackPorts.free();
            List<String> all = new ArrayList<>(own);
            all.add("--listen-client-urls=http://127.0.0.1:" + port);
            all.add("--advertise-client-urls=http://127.0.0.1:" + port);
            running.add(ServerProcess.in(folder, List.of(Peers.etcd().toString()), port, all));
        }
        running.forEach(ServerProcess::awaitReady);
        String everything = "{\"key\":\"AA==\",\"range_end\":\"AA==\",\"keys_only\":true}";
        for (ServerProcess etcd : running) {
            String found = Http.post(etcd, "/v3/kv/range", everything);
            assertThat(expectedKeys)
                    .as("lost keys, in %.200s", found)
                    .filteredOn(key -> !found.contains('"' + base64(key) + '"'))
                    .isEmpty();
        }
    }

    /** The first start may repair a torn write of the crash. After a clean stop, there is none. */
    private void restartAfterPut(List<String> keys) {
        String put = "{\"key\":\"%s\"}".formatted(base64("after"));
        assertThat(Http.post(running.getFirst(), "/v3/kv/put", put)).contains("revision");
        keys.add("after");
        running.forEach(etcd -> etcd.handle().destroy());
        running.forEach(ServerProcess::awaitExit);
        running.clear();
        startAll(keys);
        running.forEach(etcd -> assertThat(etcd.log()).noneMatch(line -> line.contains("repair")));
    }

    private List<Path> filesEndingWith(String suffix) throws IOException {
        try (Stream<Path> files = Files.list(folder.resolve("m0/member/wal"))) {
            return files.filter(file -> file.toString().endsWith(suffix)).toList();
        }
    }

    private static String base64(String text) {
        return Base64.getEncoder().encodeToString(text.getBytes(UTF_8));
    }
}
