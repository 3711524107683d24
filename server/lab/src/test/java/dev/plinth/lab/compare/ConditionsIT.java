package dev.plinth.lab.compare;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.plinth.walio.peers.Launcher;
import dev.plinth.walio.peers.Peers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The benchmarks with TLS, limits and distance. The server is etcd, which starts quickly. A busy
 * machine only makes it slower, so each test checks a bound that it cannot beat.
 */
class ConditionsIT {
    private static final String SHORT = "compare --rounds=1 --seconds=1 --warm-up=100 ";

    @TempDir Path dir;

    private String measure(String arguments) {
        List<String> words = new ArrayList<>(List.of(arguments.split(" ")));
        words.addAll(List.of("--peer=etcd=" + Peers.etcd(), "--dir=" + dir));
        PeerCommandRun run = PeerCommandRun.of(words);
        assertThat(run.exitCode()).as(run.err()).isZero();
        assertThat(dir).as("the data is deleted").isEmptyDirectory();
        return run.out();
    }

    private static double figure(String report, String name) {
        Matcher line = Pattern.compile(name + " +([0-9,.]+)").matcher(report);
        assertThat(line.find()).as(report).isTrue();
        return Double.parseDouble(line.group(1).replace(",", ""));
    }

    private static void assumeRoot() {
        assumeTrue("root".equals(System.getProperty("user.name")), "limits need root");
    }

    @Test
    void aWriteWithTlsTakesAtLeastTheRoundTripBetweenMembers() {
        String report =
                measure(
                        SHORT
                                + "--clients=16 --members=3 --tls --round-trip=30ms --val-size=16,4096");
        assertThat(report)
                .contains("values of 16 bytes, 3 members, to the leader, TLS, 30 ms apart")
                .contains("values of 4096 bytes");
        assertThat(figure(report, "latency p50, ms")).isGreaterThanOrEqualTo(30);
        assertThat(figure(report, "failed calls")).isZero();
    }

    @Test
    void aSingleClientWritesNoFasterThanTheLimitedDisk() {
        assumeRoot();
        String report = measure(SHORT + "--clients=1 --disk-writes=50");
        // The kernel grants the writes in slices of time, so a short round can have a few more.
        assertThat(figure(report, "calls per second")).isLessThan(75);
    }

    @Test
    void aMemberGetsNoMoreCpuThanItsLimit() {
        assumeRoot();
        String report =
                measure(
                        SHORT
                                + "--clients=64 --workload=GET --key-space-size=10 --cpu-limit=100m --seconds=2");
        double cores =
                figure(report, "calls per second") * figure(report, "CPU s per 100,000") / 1e5;
        assertThat(cores).isLessThan(0.2);
    }

    @Test
    void theGoClientMeasuresWarmAndRestartedClusters() {
        Path program = Peers.etcd().resolveSibling("go-load");
        assumeTrue(Files.exists(program), "needs .ci/get-peers.sh --go-client");
        String common = "go-client --rounds=1 --seconds=1 --val-size=64 --go-load=" + program;

        String warm = measure(common + " --warm-up-seconds=0 --case=light,pages");
        assertThat(warm)
                .startsWith(
                        "Go client, 300 updates/s, 3 watchers, values of 64 bytes, 3 members, TLS")
                .contains("pages of 500 keys");
        assertThat(figure(warm, "calls per second")).isPositive().isLessThan(310);

        String restarted = measure(common + " --restarted --members=1");
        assertThat(figure(restarted, "CPU until ready, s")).isPositive();
        assertThat(figure(restarted, "first pages per second")).isPositive();
    }

    @Test
    void aRestartOfTheOnlyMemberShowsInTheLongestCall() {
        Path program = Peers.etcd().resolveSibling("go-load");
        assumeTrue(Files.exists(program), "needs .ci/get-peers.sh --go-client");
        String report =
                measure(
                        "restarts --runs=1 --members=1 --val-size=64 --warm-up-seconds=0 --seconds=1"
                                + " --pause-seconds=1 --go-load="
                                + program);
        assertThat(report).contains("1 member, TLS").containsPattern("take-over: failed calls +-");
        assertThat(figure(report, "undisturbed: failed calls")).isZero();
        assertThat(figure(report, "SIGTERM: longest call, ms")).isGreaterThan(100);
    }

    @Test
    void aHungDiskFailsOnlyTheCallsAtItsEtcdMember() {
        assumeRoot();
        Path program = Peers.etcd().resolveSibling("go-load");
        assumeTrue(Files.exists(program), "needs .ci/get-peers.sh --go-client");
        String report =
                measure(
                        "slow-disk --fault=hang --role=follower --clients=sick,others --rate=20"
                                + " --rounds=1 --seconds=8 --warm-up-seconds=0 --go-load="
                                + program);
        assertThat(report).startsWith("a follower's disk hangs, client of only that member");
        String others = report.substring(report.indexOf("client of the other two members"));
        for (String kind : List.of("puts", "gets", "events")) {
            assertThat(figure(report, kind + ": failed, %")).isStrictlyBetween(50.0, 100.0);
            assertThat(figure(others, kind + ": failed, %")).isZero();
        }
        assertThat(figure(others, "leases of 5 s that ended")).isZero();
    }

    @Test
    void separateRunsAlternateAndCanMeasureAfterARestart() {
        Path program = Peers.etcd().resolveSibling("go-load");
        assumeTrue(Files.exists(program), "needs .ci/get-peers.sh --go-client");
        String flags =
                "go-client --runs=2 --rounds=1 --seconds=1 --val-size=64 --members=1 --case=quiet";
        List<String> words = new ArrayList<>(List.of(flags.split(" ")));
        words.addAll(List.of("--after-restart", "--go-load=" + program, "--dir=" + dir));
        words.addAll(List.of("--peer=a=" + Peers.etcd(), "--peer=b=" + Peers.etcd()));
        PeerCommandRun run = PeerCommandRun.of(words);
        assertThat(run.exitCode()).as(run.err()).isZero();
        assertThat(run.err())
                .containsSubsequence("1 of 2: a", "1 of 2: b", "2 of 2: b", "2 of 2: a")
                .doesNotContain("warms up");
        assertThat(run.out())
                .containsSubsequence(
                        "after a restart", "run 1 of 2", "run 2 of 2", "2 runs", "b / a")
                .doesNotContainPattern("(?m)^ +b +a$");
        assertThat(figure(run.out(), "latency p99.9, ms"))
                .isGreaterThanOrEqualTo(figure(run.out(), "latency p99, ms"));
        assertThat(figure(run.out(), "context switches per call")).isGreaterThan(1);
        assertThat(dir).as("the data is deleted").isEmptyDirectory();
    }

    @Test
    void ctlTimesClientsThatGetTheValueAndNoOthers() {
        String etcdctl = "--client=etcdctl=" + Peers.etcd().resolveSibling("etcdctl");
        String report = measure("ctl --rounds=2 --tls " + etcdctl);
        assertThat(report).startsWith("ctl get from etcd, TLS, 2 rounds");
        assertThat(figure(report, "wall time, ms")).isPositive();

        PeerCommandRun run =
                PeerCommandRun.of(
                        List.of(
                                "ctl",
                                "--client=a=true",
                                "--peer=b=" + Peers.etcd(),
                                "--dir=" + dir));
        assertThat(run.exitCode()).isOne();
        assertThat(run.err()).contains("did not print \"OK\"");
    }

    @Test
    void roundTripsAreNoFewerThanEtcdsProtocolNeeds() {
        String report = measure("round-trips --calls=3 --round-trip=20ms");
        assertThat(report).startsWith("round trips, 3 members, 20 ms apart");
        assertThat(figure(report, "put at a follower")).isGreaterThanOrEqualTo(2);
        assertThat(figure(report, "event at a follower")).isGreaterThanOrEqualTo(1.5);
        assertThat(figure(report, "get at the leader, busy")).isGreaterThanOrEqualTo(1);
    }

    @Test
    void watchersOnAReplicaGetAllEvents() {
        // On a busy machine, an election or a request's timeout would end the measurement.
        String server = Launcher.program() + " server --election-timeout=10000";
        PeerCommandRun run =
                PeerCommandRun.of(
                        List.of(
                                "replica",
                                "--peer=plinth=" + server,
                                "--dir=" + dir,
                                "--watchers=200",
                                // A cold leader on a busy machine falls behind at the default rate.
                                "--rate=20",
                                "--rounds=1",
                                // Long enough to write each of the 100 watched keys.
                                "--seconds=5",
                                "--warm-up=100"));
        assertThat(run.exitCode()).as(run.err()).isZero();
        assertThat(run.out()).contains("on the replica");
        assertThat(figure(run.out(), "leader's CPU per put, microseconds")).isPositive();
    }
}
