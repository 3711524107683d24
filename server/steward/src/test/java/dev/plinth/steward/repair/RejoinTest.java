package dev.plinth.steward.repair;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.boot.extension.StartPlan;
import dev.plinth.server.config.ConfigRules;
import dev.plinth.server.config.FlagParser;
import dev.plinth.server.config.FlagTable;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberJson;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.RejoinMark;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.TestClock;
import dev.plinth.steward.survey.Peers;
import dev.plinth.walio.io.LinuxDisk;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A member asks for a repair, and the helper takes longer than the member is ready to wait. */
class RejoinTest {
    private static final String OWN = "http://own:2380";
    private static final String SILENT = "http://silent:2380";
    private static final String HELPER = "http://helper:2380";
    private static final String STILL_WAITS = "it neither joins nor gives up";
    private static final ClusterMember FORMER = member(1, "own", OWN, false);

    @TempDir private Path root = Path.of("");
    private final List<ClusterMember> members =
            new ArrayList<>(List.of(FORMER, member(2, "helper", HELPER, false)));

    /** What the helper does during each request, until one of them has no step left. */
    private final List<Runnable> slowSteps = new ArrayList<>();

    /** What the helper lists without a linearizable read; null if it is not behind. */
    private @Nullable List<ClusterMember> staleMembers;

    /** The statuses with which the helper refuses the next requests for a confirmed list. */
    private final List<Integer> listRefusals = new ArrayList<>();

    private long now;
    private boolean isUnknownToAll;

    private static ClusterMember member(long id, String name, String url, boolean isLearner) {
        return new ClusterMember(id, name, List.of(url), List.of(), isLearner);
    }

    private CompletableFuture<Peers.Response> send(
            String url, PeerRoute route, @Nullable String body, long timeoutNanos) {
        if (url.equals(HELPER) && route == PeerRoute.MEMBERS && staleMembers != null) {
            return CompletableFuture.completedFuture(
                    new Peers.Response(200, MemberJson.writeList(staleMembers)));
        }
        if (url.equals(HELPER) && Repairs.LIST_REQUEST.equals(body)) {
            return CompletableFuture.completedFuture(
                    listRefusals.isEmpty()
                            ? new Peers.Response(200, MemberJson.writeList(members))
                            : new Peers.Response(listRefusals.removeFirst(), "refused"));
        }
        if (isUnknownToAll) {
            return CompletableFuture.completedFuture(
                    route == PeerRoute.MEMBERS
                            ? new Peers.Response(200, MemberJson.writeList(members))
                            : new Peers.Response(503, Repairs.UNKNOWN_MEMBER_PREFIX + OWN));
        }
        if (url.equals(HELPER) && (route == PeerRoute.MEMBERS || slowSteps.isEmpty())) {
            if (route == PeerRoute.REJOIN) {
                members.removeIf(each -> each.id() == FORMER.id());
                members.add(member(3, "", OWN, true));
            }
            return CompletableFuture.completedFuture(
                    new Peers.Response(200, MemberJson.writeList(members), "c"));
        }
        if (url.equals(HELPER)) {
            slowSteps.removeFirst().run();
        }
        now += timeoutNanos;
        return CompletableFuture.failedFuture(new TimeoutException());
    }

    private StartPlan rejoin() throws Exception {
        List<String> flags = List.of("--initial-advertise-peer-urls=" + OWN);
        LinuxDisk disk = new LinuxDisk();
        DataDir dir = new DataDir(disk, root, null, QuietLog.create());
        Files.createDirectories(dir.snap());
        Rejoin rejoin =
                new Rejoin(
                        new Rejoin.Cause("page 7 is damaged", null, false),
                        List.of(HELPER, SILENT),
                        this::send,
                        ConfigRules.buildConfig(
                                new FlagParser(FlagTable.standard()).parse(flags).values()),
                        disk,
                        dir,
                        TestClock.ofNanos(() -> now),
                        new Random(1),
                        QuietLog.create());
        while (now < TimeUnit.HOURS.toNanos(1)) {
            StartPlan plan = rejoin.turn();
            if (plan != null) {
                return plan;
            }
            now += TimeUnit.MILLISECONDS.toNanos(100);
        }
        throw new AssertionError(STILL_WAITS);
    }

    @Test
    void keepsAskingOnceItIsRemoved() throws Exception {
        slowSteps.add(() -> members.remove(FORMER));
        slowSteps.add(() -> {});

        var _ = rejoin();

        assertThat(members).extracting(ClusterMember::id).containsExactly(2L, 3L);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void keepsItsRoleIfItRestartsAfterItsRemoval(boolean isLearner) throws Exception {
        members.set(0, member(1, "own", OWN, isLearner));
        slowSteps.add(members::removeFirst);
        slowSteps.addAll(Collections.nCopies(1000, () -> {}));
        assertThatThrownBy(this::rejoin).hasMessage(STILL_WAITS);
        slowSteps.clear();
        now = 0;

        var _ = rejoin();

        assertThat(wantsVote()).isEqualTo(!isLearner);
    }

    private boolean wantsVote() throws Exception {
        LinuxDisk disk = new LinuxDisk();
        return new RejoinMark(disk, new DataDir(disk, root, null, QuietLog.create())).wasVoter();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void staysAVoterIfTheHelperHasNotAppliedItsPromotion(boolean isRemoved) throws Exception {
        staleMembers = List.of(member(1, "own", OWN, true), members.getLast());
        listRefusals.add(503);
        if (isRemoved) {
            members.remove(FORMER);
        }

        var _ = rejoin();

        assertThat(wantsVote()).isTrue();
    }

    @Test
    void staysALearnerIfTheHelperHasNotAppliedItsName() throws Exception {
        staleMembers = List.of(member(1, "", OWN, true), members.getLast());
        members.set(0, member(1, "own", OWN, true));

        var _ = rejoin();

        assertThat(wantsVote()).isFalse();
    }

    @Test
    void learnerIsRepairedByAnOlderRelease() throws Exception {
        members.set(0, member(1, "own", OWN, true));
        listRefusals.addAll(Collections.nCopies(1000, 400));

        var _ = rejoin();

        assertThat(wantsVote()).isFalse();
    }

    @Test
    void leavesTheLogsOfKeyspacesWhereTheirDirectoriesExpectThem() throws Exception {
        Path wal = root.resolve("member/wal");
        Path ofKeyspace = Files.createDirectories(wal.resolve("keyspaces/shop.7.1"));
        Path segment = Files.createFile(wal.resolve("0.wal"));

        var _ = rejoin();

        assertThat(segment).doesNotExist();
        assertThat(ofKeyspace).exists();
    }

    @Test
    void givesUpIfNothingHasChanged() {
        slowSteps.add(() -> {});

        assertThatThrownBy(this::rejoin)
                .isInstanceOf(StartException.class)
                .hasMessageContaining("not repaired");
        assertThat(members).contains(FORMER);
    }

    @Test
    void waitsForAsLongAsAMemberMayStillAddIt() {
        for (int i = 0; i < 1000; i++) {
            slowSteps.add(() -> members.remove(FORMER));
        }

        assertThatThrownBy(this::rejoin).hasMessage(STILL_WAITS);
    }

    @Test
    void givesUpIfAllMembersSayThatTheyHaveNotRemovedIt() {
        members.remove(FORMER);
        isUnknownToAll = true;

        assertThatThrownBy(this::rejoin)
                .isInstanceOf(StartException.class)
                .hasMessageContaining(Repairs.UNKNOWN_MEMBER_PREFIX);
    }
}
