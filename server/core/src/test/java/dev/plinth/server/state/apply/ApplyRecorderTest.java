package dev.plinth.server.state.apply;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.TextFormat;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.server.observability.Buckets;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Checks the label {@code success} of applied transactions. The comparison with etcd 3.5 must
 * ignore it, because that version checks all puts before the ranges.
 */
final class ApplyRecorderTest {
    private static final String GOOD_PUT = "success { request_put { key: 'b' } }";
    private static final String MISSING_LEASE = "success { request_put { key: 'b' lease: 7 } }";
    private static final String COMPACTED = "success { request_range { key: 'a' revision: 2 } }";

    @ParameterizedTest
    @CsvSource({
        GOOD_PUT + ", true",
        MISSING_LEASE + ", false",
        COMPACTED + MISSING_LEASE + ", true",
        MISSING_LEASE + COMPACTED + ", false",
    })
    void refusedTxnIsAFailureUnlessItsFirstFaultIsACompactedRevision(
            String operations, boolean isSuccess, @TempDir Path folder) throws Exception {
        try (ApplierFixture member = new ApplierFixture(folder)) {
            member.isAwaited = true;
            apply(member, "put { key: 'a' }");
            apply(member, "put { key: 'a' }");
            apply(member, "compaction { revision: 3 }");

            apply(member, "txn { " + operations + " }");

            assertThat(appliedTxns(member, isSuccess)).isOne();
            assertThat(appliedTxns(member, !isSuccess)).isZero();
        }
    }

    private static void apply(ApplierFixture member, String request) throws Exception {
        String entry = "header { ID: 1 } " + request;
        member.apply(TextFormat.parse(entry, InternalRaftRequest.class).toByteArray());
    }

    private static long appliedTxns(ApplierFixture member, boolean isSuccess) {
        String name = "etcd_server_apply_duration_seconds";
        return member.metrics
                .histograms(name, "", Buckets.doubling(1, 1), "version", "op", "success")
                .with("v3", "Txn", String.valueOf(isSuccess))
                .count();
    }
}
