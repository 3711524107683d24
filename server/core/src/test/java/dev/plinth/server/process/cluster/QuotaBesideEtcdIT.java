package dev.plinth.server.process.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.util.concurrent.Futures;
import com.google.common.util.concurrent.ListenableFuture;
import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.ClusterGrpc;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.MemberAddRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.PutResponse;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.state.storage.DataDir;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Members change between the real etcd and Plinth while clients write beyond a prefix quota. */
class QuotaBesideEtcdIT {
    private static final String OFF = "prefix quotas are off";
    private static final String ON = "prefix quotas are on again";
    private static final String ETCD_WAITS = "etcd gets no entries";

    @TempDir private Path dir = Path.of("");
    private final List<ClusterNode> members = new ArrayList<>();
    private int keyCount;

    @AfterEach
    void stop() {
        members.forEach(ClusterNode::close);
    }

    @Test
    void membersHaveTheSameKeysOnTheWayFromEtcdAndBack() {
        for (int i = 1; i <= 3; i++) {
            members.add(ClusterNode.etcd("m" + i, dir));
        }
        String cluster = ClusterNode.cluster(members);
        members.forEach(node -> node.start(cluster, "new", List.of()));
        members.forEach(node -> node.process().awaitReady());
        ClusterNode first = members.getFirst();
        ClusterNode last = members.getLast();
        put(first, "/plinth/quota//a/", "keys=1");

        // No row precedes the puts that the first member misses. The last one has skipped the row.
        for (ClusterNode node : members) {
            node.process().stop();
            exceedQuota(node == last ? first : last);
            node.startAgainAsPlinth().process().awaitReady();
            ClusterNode.assertSameHash(members);
            if (node == first) {
                first.process().awaitLine(OFF);
            }
        }
        first.process().awaitLine(ON);
        assertThatThrownBy(() -> exceedQuota(first)).hasStackTraceContaining("quota of prefix");

        deleteQuotas(last);
        last.process().stop();
        last.startAgainAsEtcd().process().awaitReady();
        put(last, "/plinth/quota//a/", "keys=1");
        exceedQuota(last);
        ClusterNode.assertSameHash(members);
        assertThat(first.revision()).isEqualTo(last.revision());
    }

    @Test
    void etcdDoesNotCarryOutWhatAQuotaHasRefusedWhileItsMemberWasDown() {
        ClusterNode leader = foundWithPlinth(3);
        ClusterNode replaced =
                leader.equals(members.getLast()) ? members.getFirst() : members.getLast();
        replaced.process().stop();
        addRefusedEntries(leader);

        replaced.startAgainAsEtcd().process().awaitReady();
        put(replaced, "/other", "");
        assertThat(replaced.revision()).isEqualTo(leader.revision());
        ClusterNode.assertSameHash(members);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void etcdWaitsUntilPlinthHasAQuorum(boolean isEtcdReplacedAgain) {
        ClusterNode leader = foundWithPlinth(3);
        List<ClusterNode> followers =
                members.stream().filter(each -> !each.equals(leader)).toList();
        ClusterNode replaced = followers.getFirst();
        replaced.process().stop();
        addRefusedEntries(leader);
        followers.getLast().process().stop();

        var _ = replaced.startAgainAsEtcd();
        leader.process().awaitLine(ETCD_WAITS);
        if (isEtcdReplacedAgain) {
            replaced.process().kill();
            replaced.startAgainAsPlinth().process().awaitReady();
        }
        followers.getLast().startAgain().process().awaitReady();
        replaced.process().awaitReady();
        put(replaced, "/other", "");
        ClusterNode.assertSameHash(members);
    }

    @Test
    void etcdWithRefusedWritesInItsOwnLogIsNotElected() throws IOException {
        ClusterNode leader = foundWithPlinth(3);
        List<ClusterNode> followers =
                members.stream().filter(each -> !each.equals(leader)).toList();
        ClusterNode behind = followers.getFirst();
        ClusterNode replaced = followers.getLast();
        put(behind, "/plinth/quota//a/", "keys=1");
        behind.process().stop();
        addRefusedEntries(leader);
        replaced.process().kill();
        leader.process().kill();
        // A member that dies before it has applied the first quota has no mark.
        Files.delete(dir.resolve(replaced.name()).resolve(DataDir.PROXY));

        var _ = replaced.startAgainAsEtcd();
        behind.startAgain().process().awaitLine(ETCD_WAITS);
        leader.startAgain().process().awaitReady();
        replaced.process().awaitReady();
        put(replaced, "/other", "");
        ClusterNode.assertSameHash(members);
    }

    @Test
    void etcdDoesNotStartOnALogWithRefusedWrites() {
        ClusterNode member = foundWithPlinth(1);
        addRefusedEntries(member);
        long revision = member.revision();
        member.process().kill();

        member.startAgainAsEtcd().process().awaitLine("both member and proxy directories exist");
        assertThat(member.process().awaitExit()).isNotZero();

        member.startAgainAsPlinth().process().awaitReady();
        deleteQuotas(member);
        member.process().stop();
        member.startAgainAsEtcd().process().awaitReady();
        assertThat(member.revision()).isEqualTo(revision + 1);
    }

    @Test
    void etcdJoinsASoleMemberWhoseQuotasWereDeleted() {
        ClusterNode first = foundWithPlinth(1);
        addRefusedEntries(first);
        deleteQuotas(first);
        assertJoiningEtcdGetsTheSameKeys(first);
    }

    @Test
    void etcdPassesNoRefusedWriteOnAfterTheQuotasWereDeleted() {
        ClusterNode first = foundWithPlinth(1);
        addRefusedEntries(first);
        deleteQuotas(first);
        first.process().stop();
        first.startAgainAsEtcd().process().awaitReady();
        assertJoiningEtcdGetsTheSameKeys(first);
    }

    private static void deleteQuotas(ClusterNode at) {
        var _ =
                at.keys()
                        .deleteRange(
                                DeleteRangeRequest.newBuilder()
                                        .setKey(ByteString.copyFromUtf8("/plinth/quota/"))
                                        .setRangeEnd(ByteString.copyFromUtf8("/plinth/quota0"))
                                        .build());
    }

    private void assertJoiningEtcdGetsTheSameKeys(ClusterNode first) {
        ClusterNode second = ClusterNode.etcd("m2", dir);
        members.add(second);
        var _ =
                ClusterGrpc.newBlockingStub(first.channel())
                        .withWaitForReady()
                        .withDeadlineAfter(30, TimeUnit.SECONDS)
                        .memberAdd(
                                MemberAddRequest.newBuilder()
                                        .addPeerURLs(second.peerUrl())
                                        .build());
        second.start(ClusterNode.cluster(members), "existing", List.of()).process().awaitReady();
        put(second, "/other", "");
        assertThat(second.revision()).isEqualTo(first.revision());
        ClusterNode.assertSameHash(members);
    }

    /** Returns the leader. */
    private ClusterNode foundWithPlinth(int size) {
        for (int i = 1; i <= size; i++) {
            members.add(ClusterNode.plinth("m" + i, dir));
        }
        String cluster = ClusterNode.cluster(members);
        members.forEach(node -> node.start(cluster, "new", List.of("--compat-version=3.5")));
        members.forEach(node -> node.process().awaitReady());
        return ClusterNode.awaitLeader(members);
    }

    /** Only a write that races for the last room gets into the log, and is refused there. */
    private static void addRefusedEntries(ClusterNode leader) {
        long refusedEntries = 0;
        for (int round = 0; round < 100 && refusedEntries < 10; round++) {
            put(leader, "/plinth/quota//" + round + "/", "keys=1");
            long before = leader.status().getRaftIndex();
            putAtOnce(leader, "/" + round + "/");
            refusedEntries += leader.status().getRaftIndex() - before - 1;
        }
        assertThat(refusedEntries).isGreaterThanOrEqualTo(10);
    }

    private static void putAtOnce(ClusterNode at, String prefix) {
        var keys = KVGrpc.newFutureStub(at.channel()).withDeadlineAfter(30, TimeUnit.SECONDS);
        List<ListenableFuture<PutResponse>> puts = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
            ByteString key = ByteString.copyFromUtf8(prefix + i);
            puts.add(keys.put(PutRequest.newBuilder().setKey(key).build()));
        }
        assertThat(Futures.getUnchecked(Futures.successfulAsList(puts)))
                .filteredOn(Objects::nonNull)
                .hasSize(1);
    }

    private void exceedQuota(ClusterNode at) {
        for (int i = 0; i < 2; i++) {
            put(at, "/a/" + keyCount++, "");
        }
    }

    private static void put(ClusterNode at, String key, String value) {
        at.putPatiently(ByteString.copyFromUtf8(key), ByteString.copyFromUtf8(value));
    }
}
