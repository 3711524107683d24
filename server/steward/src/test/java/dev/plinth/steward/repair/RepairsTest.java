package dev.plinth.steward.repair;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.config.ConfigRules;
import dev.plinth.server.config.FlagParser;
import dev.plinth.server.config.FlagTable;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.member.DependentGroups;
import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberJson;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.MarkFile;
import dev.plinth.server.state.storage.RejoinMark;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.TestClock;
import dev.plinth.steward.Controls;
import dev.plinth.steward.Steward;
import dev.plinth.steward.StewardRoutes;
import dev.plinth.steward.rules.Safety;
import dev.plinth.steward.rules.Step;
import dev.plinth.steward.survey.DatabaseSpace;
import dev.plinth.steward.survey.LocalState;
import dev.plinth.steward.survey.Peers;
import dev.plinth.steward.survey.Report;
import dev.plinth.walio.io.LinuxDisk;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The steward of member 1, whose damaged page keeps it from changing the members. */
class RepairsTest {
    private static final long SECOND = 1_000_000_000L;
    private static final long OWN_ID = 1;

    /** The process at this URL was removed by member 1, and asks to be added again. */
    private static final String REMOVED_URL = "removed";

    @TempDir private Path root = Path.of("");
    private final List<Step> taken = new ArrayList<>();
    private final List<ClusterMember> members = voters(3);
    private List<ClusterMember> appliedMembers = members;
    private long leaderId = 2;
    private long hungId;
    private long index = 10;
    private long now;

    private static List<ClusterMember> voters(int count) {
        return LongStream.rangeClosed(1, count)
                .mapToObj(id -> new ClusterMember(id, "m" + id, List.of("" + id), List.of(), false))
                .toList();
    }

    private Report.Running report(long id) {
        boolean isOwn = id == OWN_ID;
        return new Report.Running(
                        7,
                        id,
                        leaderId,
                        index,
                        isOwn ? appliedMembers : members,
                        Set.of(),
                        1,
                        isOwn ? Set.of(Report.Flag.DAMAGED) : Set.of(),
                        null)
                .withStoredIndexesAndWaitReasons(Map.of(id, id == hungId ? 10 : index), List.of());
    }

    private CompletableFuture<Peers.Response> send(
            String url, PeerRoute route, @Nullable String body, long timeoutNanos) {
        Report report =
                url.equals(REMOVED_URL) ? new Report.Damaged(9) : report(Long.parseLong(url));
        return new StewardRoutes(() -> report, null, null).respond(route, "", "");
    }

    private final class DamagedMember implements Controls {
        @Override
        public LocalState localState() {
            return new LocalState(
                    report(OWN_ID),
                    index,
                    appliedMembers.stream()
                            .collect(Collectors.toMap(ClusterMember::id, _ -> Long.MAX_VALUE)),
                    Map.of(OWN_ID, index),
                    List.of(),
                    new DatabaseSpace(0, 0, -1),
                    0,
                    false,
                    0,
                    0);
        }

        @Override
        public CompletionStage<Boolean> confirmQuorum() {
            return CompletableFuture.completedStage(appliedMembers.equals(members));
        }

        @Override
        public CompletionStage<Void> probe() {
            index++;
            return CompletableFuture.completedStage(null);
        }

        @Override
        public DependentGroups dependents() {
            return DependentGroups.NONE;
        }

        @Override
        public CompletionStage<String> takeStep(Step step) {
            taken.add(step);
            return step instanceof Step.Restart
                    ? CompletableFuture.completedStage("")
                    : CompletableFuture.failedStage(new IllegalStateException("takes no writes"));
        }
    }

    private Repairs repairs(Controls controls) throws Exception {
        Log log = QuietLog.create();
        LinuxDisk disk = new LinuxDisk();
        DataDir dir = new DataDir(disk, root, null, log);
        Files.createDirectories(dir.snap());
        FoundDamage damage = new FoundDamage(MarkFile.ofDamage(disk, dir), log);
        damage.record("page 7 is damaged");
        MarkFile owed = MarkFile.ofOwedRepairs(disk, dir);
        owed.set(REMOVED_URL);
        return new Repairs(
                ConfigRules.buildConfig(
                        new FlagParser(FlagTable.standard())
                                .parse(List.of("--auto-repair"))
                                .values()),
                controls::localState,
                controls::probe,
                controls::confirmQuorum,
                _ -> false,
                damage,
                new RejoinMark(disk, dir),
                owed,
                0,
                log);
    }

    /** Runs the steward for a minute, or until it restarts its member. */
    private void run(boolean isAskedForHelp) throws Exception {
        Controls controls = new DamagedMember();
        Repairs repairs = repairs(controls);
        Steward steward =
                new Steward(
                        controls,
                        this::send,
                        List.of(repairs),
                        new Steward.Times(SECOND / 10, SECOND, 7 * SECOND),
                        TestClock.ofNanos(() -> now));
        for (; now < 60 * SECOND && !taken.contains(new Step.Restart()); now += SECOND / 10) {
            if (isAskedForHelp) {
                var _ = repairs.handleRejoinRequest("{\"peerURLs\": [\"" + REMOVED_URL + "\"]}");
            }
            var _ = steward.doWork();
        }
    }

    @ParameterizedTest
    @ValueSource(longs = {2, 3})
    void stalledMemberCountsAVoterThatWasAddedSince(long leader) throws Exception {
        appliedMembers = voters(2);
        leaderId = leader;
        run(/* isAskedForHelp= */ false);

        assertThat(taken).containsExactly(new Step.Restart());
    }

    @Test
    void suchAVoterMustStoreTheProbeToo() throws Exception {
        appliedMembers = voters(2);
        hungId = 3;
        run(/* isAskedForHelp= */ false);

        assertThat(taken).isEmpty();
    }

    @Test
    void helpThatKeepsFailingDoesNotHoldUpTheHelpersOwnRepair() throws Exception {
        run(/* isAskedForHelp= */ true);

        assertThat(taken)
                .containsExactly(new Step.AddLearner(9, List.of(REMOVED_URL)), new Step.Restart());
    }

    @Test
    void onlyAMemberThatHasCaughtUpConfirmsItsList() throws Exception {
        Repairs repairs = repairs(new DamagedMember());
        assertThat(repairs.handleRejoinRequest(Repairs.LIST_REQUEST).join().text())
                .isEqualTo(MemberJson.writeList(members));

        appliedMembers = voters(2);
        assertThat(repairs.handleRejoinRequest(Repairs.LIST_REQUEST).join())
                .isEqualTo(new Peers.Response(503, Safety.NO_QUORUM));
    }
}
