package dev.plinth.lab.keyspaces;

import dev.plinth.lab.compare.PeerFlags;
import dev.plinth.lab.load.ClosedLoop;
import dev.plinth.lab.load.Workload.Requests;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * The case {@code snapshot} of {@code bench keyspaces}. It compares how fast {@code plinth ctl}
 * saves a snapshot of the main store and of a keyspace with the same content.
 *
 * @param ctl the command that runs {@code plinth ctl}; its words are separated by spaces
 * @param megabytes the size of the data in each of the two stores
 */
record SnapshotRates(String ctl, int megabytes) {
    private static final int VALUES_PER_MEGABYTE = 10;

    /** The best round counts, because the first one also compiles the member's code. */
    private static final int ROUNDS = 2;

    /** Fills the main store and the newest keyspace, and times their snapshots. */
    KeyspacesReport measure(PeerFlags.RunningPeers running, SharedCluster cluster)
            throws IOException, InterruptedException {
        Requests data =
                Requests.of(megabytes * VALUES_PER_MEGABYTE, 1_000_000 / VALUES_PER_MEGABYTE);
        int keyspace = cluster.keyspaceCount() - 1;
        String mainEndpoint = running.onlyPeer().members().getFirst().endpoint();
        for (String endpoint : List.of(mainEndpoint, cluster.endpoint(keyspace))) {
            ClosedLoop.fill(endpoint, /* connections= */ 1, data);
        }
        Path file = running.data().resolve("snapshot.db");
        String name = SharedCluster.name(keyspace);
        double mainRate = 0;
        double keyspaceRate = 0;
        for (int round = 0; round < ROUNDS; round++) {
            mainRate = Math.max(mainRate, measureRate(mainEndpoint, file, "snapshot", "save"));
            keyspaceRate =
                    Math.max(
                            keyspaceRate,
                            measureRate(mainEndpoint, file, "keyspace", "snapshot", name));
        }
        String title = "a snapshot of " + megabytes + " MB, with the start of ctl";
        return new KeyspacesReport(title, "main store", "keyspace")
                .ratioAtMost("MB/s", mainRate, keyspaceRate, /* limit= */ 2);
    }

    /** Saves a snapshot with this command of ctl, and returns the rate in MB/s. */
    private double measureRate(String endpoint, Path file, String... command)
            throws IOException, InterruptedException {
        List<String> words = new ArrayList<>(List.of(ctl.strip().split("\\s+")));
        words.add("--endpoints=" + endpoint);
        words.addAll(List.of(command));
        words.add(file.toString());
        long begin = System.nanoTime();
        Process process = new ProcessBuilder(words).redirectErrorStream(true).start();
        try {
            String output =
                    new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            if (process.waitFor() != 0) {
                throw new IOException(String.join(" ", words) + " has failed: " + output.strip());
            }
            // A byte per nanosecond is 1,000 MB/s.
            return Files.size(file) * 1e3 / (System.nanoTime() - begin);
        } finally {
            process.destroyForcibly();
            Files.deleteIfExists(file);
        }
    }
}
