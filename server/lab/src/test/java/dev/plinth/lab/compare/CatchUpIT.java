package dev.plinth.lab.compare;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.walio.peers.Launcher;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A follower that is 64 MiB behind gets a single snapshot while clients keep writing, and neither
 * side holds all of it in memory. Only {@code plinth bench catch-up} looks at the times.
 */
class CatchUpIT {
    private static final int BEHIND_MEBIBYTES = 64;

    /**
     * The transfer is so slow that more is written meanwhile than the log in memory keeps for
     * anybody else.
     *
     * <p>The follower gets a first snapshot after its short absence, and the leader then keeps
     * entries for it for a while. Without the limit in bytes, these could include all missed
     * writes.
     */
    private static final String SERVER_FLAGS =
            " server --snapshot-catchup-entries=100 --snapshot-send-rate=16777216"
                    + " --snapshot-catchup-bytes=16777216";

    /** The figures are those of one leader, which a busy machine must not depose. */
    private static final String STABLE_LEADER = " --election-timeout=10000";

    @TempDir Path dir;

    /**
     * The follower is stopped, not paused. The transfer of a snapshot survives a pause, so a paused
     * follower may receive a snapshot that is older than the missed writes, and then need another.
     */
    @Test
    void doesNotKeepASnapshotInMemory() {
        String table = catchUp(BEHIND_MEBIBYTES, /* pauses= */ false);
        System.out.println(table);
        assertThat(figure(table, "snapshots sent")).isEqualTo(1);
        assertThat(figure(table, "puts that failed")).isZero();
        assertThat(figure(table, "leader: extra, MiB")).isLessThan(BEHIND_MEBIBYTES / 2.0);
        // The follower also gets the puts that were made during the transfer. On a busy machine,
        // these alone are about half as large as the snapshot.
        assertThat(figure(table, "follower: extra, MiB")).isLessThan(BEHIND_MEBIBYTES * 0.875);
    }

    @Test
    void aPausedFollowerCatchesUp() {
        String table = catchUp(/* behindMebibytes= */ 1, /* pauses= */ true);
        assertThat(table).contains("one follower paused");
        assertThat(figure(table, "puts that failed")).isZero();
    }

    private String catchUp(int behindMebibytes, boolean pauses) {
        PeerCommandRun run =
                PeerCommandRun.of(
                        List.of(
                                "catch-up",
                                "--peer",
                                "plinth=" + Launcher.program() + SERVER_FLAGS + STABLE_LEADER,
                                "--dir=" + dir,
                                "--behind=" + behindMebibytes,
                                "--val-size=8192",
                                "--seconds=1",
                                "--warm-up=2000",
                                "--pause=" + pauses));
        assertThat(run.exitCode()).as(run.err()).isZero();
        return run.out();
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
