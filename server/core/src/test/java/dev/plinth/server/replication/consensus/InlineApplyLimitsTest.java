package dev.plinth.server.replication.consensus;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.TextFormat;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.mvcc.quota.NamespaceQuotas;
import dev.plinth.raft.Entry;
import dev.plinth.server.testing.FakeDatabaseReads;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A socket's thread applies no entry that could take long, or wait for the disk. */
final class InlineApplyLimitsTest {
    private static final long AWAITED = 7;
    private static final long FOREIGN = 8;
    private static final String PUT = "put { key: '%s' }";
    private static final String GUARD = "txn { compare { target: MOD key: '%1$s' mod_revision: 5 }";
    private static final String DELETE =
            GUARD + " success { request_delete_range { key: '%1$s' } } }";
    private static final String PUT_OR_GET =
            GUARD
                    + " success { request_put { key: '%1$s' } } failure { request_range { key: '%1$s' } } }";

    private final FakeDatabaseReads reads = new FakeDatabaseReads();
    private final InlineApplyLimits limits =
            new InlineApplyLimits(new OneMember.ManualClock(), reads, id -> id == AWAITED);

    @BeforeEach
    void evict() {
        reads.keysOnDisk.add("cold");
    }

    private boolean admits(String request, String key, long id) throws TextFormat.ParseException {
        String text = request.formatted(key) + " header { ID: " + id + " }";
        byte[] data = TextFormat.parse(text, InternalRaftRequest.class).toByteArray();
        return limits.admits(List.of(Entry.proposal(data)));
    }

    @Test
    void responseNeedsItsPairInMemoryOnlyWhereTheClientWaits() throws Exception {
        assertThat(admits(PUT_OR_GET, "cold", AWAITED)).isFalse();
        assertThat(admits(PUT_OR_GET, "cold", FOREIGN)).isTrue();
        assertThat(admits(PUT_OR_GET, "warm", AWAITED)).isTrue();
    }

    @ParameterizedTest
    @ValueSource(strings = {PUT, DELETE})
    void replacedPairMustBeInMemoryOnlyWithPrefixQuotas(String write) throws Exception {
        assertThat(admits(write, "cold", AWAITED)).isTrue();

        reads.hasPrefixQuotas = true;
        assertThat(admits(write, "cold", FOREIGN)).isFalse();
        assertThat(admits(write, "warm", FOREIGN)).isTrue();
    }

    @ParameterizedTest
    @ValueSource(strings = {PUT, DELETE})
    void longWriteAndChangeOfAQuotaAreNotAdmitted(String write) throws Exception {
        assertThat(admits(write, "k".repeat(InlineApplyLimits.BYTES_MAX), FOREIGN)).isFalse();
        assertThat(admits(write, NamespaceQuotas.SPACE + "team", FOREIGN)).isFalse();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "put { key: 'k' ignore_value: true }",
                "delete_range { key: 'k' range_end: 'l' }",
                "compaction { revision: 1 }",
                "lease_revoke { ID: 1 }"
            })
    void otherRequestsAreNotAdmitted(String request) throws Exception {
        assertThat(admits(request, "", FOREIGN)).isFalse();
    }

    @Test
    void entryThatCannotBeDecodedIsLeftToTheApplyLoop() {
        assertThat(limits.admits(List.of(Entry.proposal(new byte[] {0x22, 9})))).isFalse();
    }
}
