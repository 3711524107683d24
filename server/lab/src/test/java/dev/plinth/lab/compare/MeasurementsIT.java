package dev.plinth.lab.compare;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.walio.peers.Launcher;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Each command runs to its end with tiny sizes, and prints figures. */
class MeasurementsIT {
    private static final String NUMBER = " +[0-9][0-9,.]*\n";

    @TempDir Path dir;

    private String bench(String line) {
        List<String> words = new ArrayList<>(List.of(line.split(" ")));
        words.add("--peer=plinth=" + Launcher.program() + " server");
        words.add("--dir=" + dir);
        words.add("--rounds=1");
        PeerCommandRun run = PeerCommandRun.of(words);
        assertThat(run.exitCode()).as(run.err()).isZero();
        assertThat(dir).isEmptyDirectory();
        return run.out();
    }

    @Test
    void idleReadsTheMemory() {
        assertThat(bench("idle --seconds=0")).containsPattern("resident, MB" + NUMBER);
    }

    @Test
    void watchersGetTheirEventsInAllCases() {
        String tables =
                bench(
                        "watches --watchers=120 --puts=2 --clients=4 --late-watchers=3 --history=70"
                                + " --seconds=0 --warm-up-seconds=0");
        assertThat(tables)
                .containsSubsequence("of one key", "of different keys", "catch up on 70 revisions")
                .containsPattern("events per second" + NUMBER);
    }

    @Test
    void scaleComparesTwoSizesAndRestarts() {
        String tables =
                bench("scale --keys=300 --few-keys=10 --clients=2 --round=0s --warm-up-time=0s");
        assertThat(tables)
                .containsSubsequence("GET, 2 clients", "PUT, 2 clients", "restart with 300 keys")
                .containsPattern("many keys to few keys" + NUMBER)
                .containsPattern("first read, s" + NUMBER);
    }

    @Test
    void scaleMeasuresCompactionChurnAndANewMember() {
        String tables =
                bench(
                        "scale --case=compaction,new-member,churn --keys=300 --few-keys=10 --clients=2"
                                + " --warm-up-time=100ms --interval=200ms --intervals=3 --rate=100");
        assertThat(tables)
                .containsSubsequence("compaction with 300 keys", "new member at 100", "churn of 10")
                .containsPattern("meanwhile to before" + NUMBER)
                .containsPattern("serves after, s" + NUMBER)
                .containsPattern("(?m)^ +3 .* 0$");
    }

    /** {@link CatchUpIT} covers the follower. */
    @Test
    void putsAreTimedDuringMaintenance() {
        String tables =
                bench(
                        "disturbance --case=snapshot,compaction,defragmentation --keys=200"
                                + " --history=400 --rate=300 --phase=100ms --settle=0s --warm-up=64");
        assertThat(tables)
                .containsSubsequence("snapshots", "compaction", "defragmentation")
                .containsPattern("p99: disturbed to undisturbed" + NUMBER)
                .doesNotContainPattern("puts that failed +[1-9]");
    }
}
