package dev.plinth.server.state.apply;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import dev.plinth.api.authpb.Permission;
import dev.plinth.api.etcdserverpb.AuthRoleGrantPermissionRequest;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.MemberAddRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.observability.Buckets;
import dev.plinth.server.observability.ExpositionFormat;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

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

    @Test
    void disarmedAlarmsDoNotPileUpInTheMetrics(@TempDir Path folder) throws Exception {
        try (ApplierFixture member = new ApplierFixture(folder)) {
            for (int id = 1; id <= 100; id++) {
                apply(member, "alarm { action: ACTIVATE alarm: NOSPACE memberID: " + id + " }");
                apply(member, "alarm { action: DEACTIVATE alarm: NOSPACE memberID: " + id + " }");
            }

            assertThat(ExpositionFormat.PROMETHEUS.write(member.metrics).lines())
                    .filteredOn(line -> line.startsWith("etcd_debugging_server_alarms{"))
                    .hasSize(64)
                    .allMatch(line -> line.endsWith(" 0"));
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "key: 'a\\001' range_end: 'b' limit: 3 sort_order: DESCEND keys_only: true",
                "key: 'a' sort_target: 9"
            })
    void shortRequestIsLoggedInProtobufsTextFormat(String text) throws Exception {
        assertThat(RequestText.oneLine(TextFormat.parse(text, RangeRequest.class)))
                .isEqualTo(text.replace(": ", ":").replace('\'', '"'));
    }

    @Test
    void longRequestIsCutInTheLog() {
        ByteString key = ByteString.copyFrom(new byte[1 << 20]);
        TxnRequest wide = TxnRequest.getDefaultInstance();
        for (int level = 0; level < 4; level++) {
            RequestOp nested = RequestOp.newBuilder().setRequestTxn(wide).build();
            wide = TxnRequest.newBuilder().addAllSuccess(Collections.nCopies(24, nested)).build();
        }

        for (Message request :
                List.of(
                        wide,
                        PutRequest.newBuilder().setKey(key).build(),
                        AuthRoleGrantPermissionRequest.newBuilder()
                                .setPerm(Permission.newBuilder().setKey(key))
                                .build(),
                        MemberAddRequest.newBuilder()
                                .addAllPeerURLs(Collections.nCopies(10_000, ""))
                                .build())) {
            assertThat(RequestText.oneLine(request))
                    .hasSizeLessThan(RequestText.CHARS_MAX + 50)
                    .endsWith(
                            "... (cut from a request of "
                                    + request.getSerializedSize()
                                    + " bytes)");
        }
    }
}
