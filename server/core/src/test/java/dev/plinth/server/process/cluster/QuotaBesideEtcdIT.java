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
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Members change between the real etcd and Plinth while clients write beyond a prefix quota. */
class QuotaBesideEtcdIT {
    private static final String OFF = "prefix quotas are off";
    private static final String ON = "prefix quotas are on again";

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

        last.process().stop();
        last.startAgainAsEtcd().process().awaitReady();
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

    @Test
    void etcdPassesNoRefusedWriteOnAfterTheQuotasWereDeleted() {
        ClusterNode first = foundWithPlinth(1);
        addRefusedEntries(first);
        var _ =
                first.keys()
                        .deleteRange(
                                DeleteRangeRequest.newBuilder()
                                        .setKey(ByteString.copyFromUtf8("/plinth/quota/"))
                                        .setRangeEnd(ByteString.copyFromUtf8("/plinth/quota0"))
                                        .build());
        first.process().stop();
        first.startAgainAsEtcd().process().awaitReady();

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
