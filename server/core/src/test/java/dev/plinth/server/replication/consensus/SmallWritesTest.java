package dev.plinth.server.replication.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.CompactionRequest;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.LeaseRevokeRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestHeader;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.quota.NamespaceQuotas;
import dev.plinth.raft.Entry;
import dev.plinth.server.testing.FakeDatabaseReads;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

final class SmallWritesTest {
    private static final ByteString KEY = ByteString.copyFromUtf8("key");

    private final SmallWrites writes = new SmallWrites();

    private static InternalRaftRequest.Builder entry() {
        return InternalRaftRequest.newBuilder().setHeader(RequestHeader.newBuilder().setID(-7));
    }

    private static PutRequest.Builder put(int bytes) {
        return PutRequest.newBuilder().setKey(KEY).setValue(ByteString.copyFrom(new byte[bytes]));
    }

    private static Compare.Builder guard(Compare.CompareTarget target) {
        return Compare.newBuilder().setKey(KEY).setTarget(target);
    }

    /** As Kubernetes sends it. */
    private static TxnRequest.Builder update() {
        return TxnRequest.newBuilder()
                .addCompare(guard(Compare.CompareTarget.MOD).setModRevision(5))
                .addSuccess(RequestOp.newBuilder().setRequestPut(put(4096)))
                .addFailure(
                        RequestOp.newBuilder()
                                .setRequestRange(RangeRequest.newBuilder().setKey(KEY)));
    }

    private boolean isSmall(InternalRaftRequest.Builder entry) {
        byte[] bytes = KEY.concat(entry.build().toByteString()).concat(KEY).toByteArray();
        return writes.isSmall(bytes, KEY.size(), bytes.length - 2 * KEY.size());
    }

    @Test
    void writesOfSingleKeysAreSmall() {
        assertThat(
                        List.of(
                                entry().setPut(put(100).setLease(-1).setPrevKv(true)),
                                entry().setDeleteRange(DeleteRangeRequest.newBuilder().setKey(KEY)),
                                entry().setTxn(update())))
                .allMatch(this::isSmall);
    }

    @Test
    void workThatDependsOnTheDatabaseIsNot() {
        var deletion = DeleteRangeRequest.newBuilder().setKey(KEY).setRangeEnd(KEY);
        var list = RangeRequest.newBuilder().setKey(KEY).setRangeEnd(KEY);
        assertThat(
                        List.of(
                                entry(),
                                entry().setPut(put(0).setIgnoreValue(true)),
                                entry().setPut(put(0).setIgnoreLease(true)),
                                entry().setDeleteRange(deletion),
                                entry().setCompaction(CompactionRequest.getDefaultInstance()),
                                entry().setLeaseRevoke(LeaseRevokeRequest.getDefaultInstance())))
                .noneMatch(this::isSmall);
        assertThat(
                        List.of(
                                guard(Compare.CompareTarget.VALUE),
                                guard(Compare.CompareTarget.LEASE),
                                guard(Compare.CompareTarget.MOD).setRangeEnd(KEY)))
                .noneMatch(compare -> isSmall(entry().setTxn(update().addCompare(compare))));
        assertThat(
                        List.of(
                                RequestOp.newBuilder().setRequestRange(list),
                                RequestOp.newBuilder().setRequestDeleteRange(deletion),
                                RequestOp.newBuilder().setRequestTxn(update())))
                .noneMatch(operation -> isSmall(entry().setTxn(update().addFailure(operation))));
    }

    @Test
    void sizeAndKeysAreLimited() {
        assertThat(isSmall(entry().setPut(put(SmallWrites.BYTES_MAX)))).isFalse();
        TxnRequest.Builder txn = TxnRequest.newBuilder();
        for (int keys = 1; keys <= SmallWrites.KEYS_MAX + 1; keys++) {
            txn.addSuccess(RequestOp.newBuilder().setRequestPut(put(1)));
            assertThat(isSmall(entry().setTxn(txn))).isEqualTo(keys <= SmallWrites.KEYS_MAX);
        }
    }

    @Test
    void entryThatIsCutOffIsNotSmall() {
        byte[] whole = InternalRaftRequest.newBuilder().setTxn(update()).build().toByteArray();
        for (int length = 0; length < whole.length; length++) {
            assertThat(writes.isSmall(Arrays.copyOf(whole, length), 0, length)).isFalse();
        }
    }

    /** A socket's thread applies no entry that could wait for the disk. */
    @Nested
    final class OnASocketThread {
        private static final long AWAITED = -7;
        private static final long FOREIGN = 8;

        private final FakeDatabaseReads reads = new FakeDatabaseReads();
        private final InlineApplyLimits limits =
                new InlineApplyLimits(new OneMember.ManualClock(), reads, id -> id == AWAITED);

        @BeforeEach
        void evict() {
            reads.keysOnDisk.add("cold");
        }

        private static InternalRaftRequest.Builder putOf(String key, boolean prevKv) {
            return InternalRaftRequest.newBuilder()
                    .setPut(PutRequest.newBuilder().setKey(bytes(key)).setPrevKv(prevKv));
        }

        private static InternalRaftRequest.Builder delete(String key, boolean prevKv) {
            return InternalRaftRequest.newBuilder()
                    .setDeleteRange(
                            DeleteRangeRequest.newBuilder().setKey(bytes(key)).setPrevKv(prevKv));
        }

        private static InternalRaftRequest.Builder putOrGet(String key, long revision) {
            var get = RangeRequest.newBuilder().setKey(bytes(key)).setRevision(revision);
            return InternalRaftRequest.newBuilder()
                    .setTxn(
                            TxnRequest.newBuilder()
                                    .addSuccess(
                                            RequestOp.newBuilder()
                                                    .setRequestPut(putOf("other", false).getPut()))
                                    .addFailure(RequestOp.newBuilder().setRequestRange(get)));
        }

        private static List<InternalRaftRequest.Builder> writesThatReturn(String key) {
            return List.of(putOf(key, true), delete(key, true), putOrGet(key, /* revision= */ 0));
        }

        private static ByteString bytes(String text) {
            return ByteString.copyFromUtf8(text);
        }

        private boolean admits(InternalRaftRequest.Builder request, long id) {
            byte[] data =
                    request.setHeader(RequestHeader.newBuilder().setID(id)).build().toByteArray();
            return limits.admits(List.of(Entry.proposal(data)));
        }

        @Test
        void responseNeedsItsPairsInMemoryOnlyWhereTheClientWaits() {
            assertThat(writesThatReturn("cold")).noneMatch(write -> admits(write, AWAITED));
            assertThat(writesThatReturn("cold")).allMatch(write -> admits(write, FOREIGN));
            assertThat(writesThatReturn("warm")).allMatch(write -> admits(write, AWAITED));
        }

        @Test
        void replacedPairsMustBeInMemoryOnlyWithPrefixQuotas() {
            var writes = List.of(putOf("cold", false), delete("cold", false));
            assertThat(writes).allMatch(write -> admits(write, AWAITED));

            reads.hasPrefixQuotas = true;
            assertThat(writes).noneMatch(write -> admits(write, FOREIGN));
            assertThat(admits(putOf("warm", false), FOREIGN)).isTrue();
        }

        @Test
        void writesThatReadOtherPairsAreNeverAdmitted() {
            assertThat(admits(putOrGet("warm", /* revision= */ 3), AWAITED)).isFalse();
            assertThat(admits(putOf(NamespaceQuotas.SPACE + "team", false), FOREIGN)).isFalse();
        }
    }
}
