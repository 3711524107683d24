package dev.plinth.lab.compare;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.walio.peers.Launcher;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A follower that is 64 MiB behind gets a single snapshot, no matter how much is written meanwhile,
 * and neither side holds all of it in memory. Only {@code plinth bench catch-up} looks at the
 * times.
 *
 * <p>The follower is stopped, not paused. The transfer of a snapshot survives a pause, so a paused
 * follower may get one from before the missed writes. These then follow as log entries, which both
 * members may keep in memory.
 */
class CatchUpIT {
    private static final int BEHIND_MEBIBYTES = 64;

    /** So slow that more is written meanwhile than the log in memory keeps for anybody else. */
    private static final String SERVER_FLAGS =
            " server --snapshot-catchup-entries=100 --snapshot-send-rate=16777216";

    /** The figures are those of one leader, which a busy machine must not depose. */
    private static final String STABLE_LEADER = " --election-timeout=10000";

    @TempDir Path dir;

    @Test
    void doesNotKeepASnapshotInMemory() {
        PeerCommandRun run =
                PeerCommandRun.of(
                        List.of(
                                "catch-up",
                                "--peer",
                                "plinth=" + Launcher.program() + SERVER_FLAGS + STABLE_LEADER,
                                "--dir=" + dir,
                                "--behind=" + BEHIND_MEBIBYTES,
                                "--val-size=8192",
                                "--seconds=1",
                                "--warm-up=2000"));
        assertThat(run.exitCode()).as(run.err()).isZero();
        String table = run.out();
        System.out.println(table);
        assertThat(figure(table, "snapshots sent")).isEqualTo(1);
        assertThat(figure(table, "puts that failed")).isZero();
        assertThat(figure(table, "leader: extra, MiB")).isLessThan(BEHIND_MEBIBYTES / 2.0);
        // The follower also gets the puts that were made during the transfer. On a busy machine,
        // these alone are about half as large as the snapshot.
        assertThat(figure(table, "follower: extra, MiB")).isLessThan(BEHIND_MEBIBYTES * 0.875);
    }

    private static double figure(String table, String name) {
        return table.lines()
                .map(String::strip)
                .filter(line -> line.startsWith(name))
                .map(line -> line.substring(name.length()).strip().replace(",", ""))
                .mapToDouble(Double::parseDouble)
                .findFirst()
                .orElseThrow(() -> new AssertionError("no " + name + " in " + table));
    }
}
