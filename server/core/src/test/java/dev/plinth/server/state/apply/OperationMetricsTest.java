package dev.plinth.server.state.apply;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.TextFormat;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.ReadView;
import dev.plinth.mvcc.StoreOptions;
import dev.plinth.mvcc.WriteView;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.mvcc.lease.LessorOptions;
import dev.plinth.pagestore.Database;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.walio.io.LinuxDisk;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The expected numbers were measured with etcd 3.5.30. */
class OperationMetricsTest {
    private static final String RANGE = "request_range { key: 'a' }";
    private static final String PUT = "request_put { key: 'a' value: 'b' }";

    private final Metrics metrics = new Metrics();
    private final OperationMetrics operations = new OperationMetrics(metrics);
    @TempDir private Path folder;
    private Backend backend;
    private KeyValueStore store;
    private TxnExecutor executor;

    @BeforeEach
    void open() throws Exception {
        backend =
                Backend.open(
                        Database.open(
                                new LinuxDisk(),
                                folder.resolve("db"),
                                Backend.databaseOptions()
                                        .withInitialMapBytes(1 << 20)
                                        .withPopulate(false)),
                        BackendOptions.DEFAULT);
        Lessor lessor = Lessor.recover(backend, LessorOptions.DEFAULT);
        store = KeyValueStore.open(backend, lessor, StoreOptions.DEFAULT);
        executor = new TxnExecutor(lessor, new NamespaceCheck(store.quotas()), operations);
        try (WriteView view = store.write()) {
            view.put(new byte[] {'a'}, new byte[] {'1'}, 0);
            view.end();
        }
    }

    @AfterEach
    void close() {
        store.close();
        backend.close();
    }

    private String counts() {
        return "%d %d %d %d".formatted(count("range"), count("put"), count("delete"), count("txn"));
    }

    private long count(String kind) {
        return metrics.counter("etcd_mvcc_" + kind + "_total", "").value();
    }

    /** R and P are a range and a put. C is a compare that holds, F one that fails. */
    private static TxnRequest txn(String text) throws TextFormat.ParseException {
        String full =
                text.replace("R", "success { " + RANGE + " }")
                        .replace("P", "success { " + PUT + " }")
                        .replace("C", "compare { key: 'a' target: VERSION result: GREATER }")
                        .replace("F", "compare { key: 'a' target: VERSION result: LESS }")
                        .replace("nested", "success { request_txn")
                        .replace("end", "} }");
        return TextFormat.parse(full, TxnRequest.class);
    }

    @ParameterizedTest
    @CsvSource({
        "'', 0 0 0 0",
        "R, 1 0 0 0",
        "R R R, 3 0 0 1",
        "C R, 2 0 0 1",
        "C C, 2 0 0 1",
        "C F C R, 2 0 0 1",
    })
    void readTxnIsOneStep(String request, String expected) throws Exception {
        try (ReadView view = store.read()) {
            executor.read(txn(request), view, CancellationCheck.NONE);
        }
        assertThat(counts()).isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource({
        "P, 0 1 0 0",
        "P P, 0 2 0 1",
        "P R, 1 1 0 1",
        "C P, 1 1 0 0",
        "C C P, 2 1 0 1",
        "nested { P end, 0 1 0 0",
        "nested { end P, 0 1 0 0",
        "nested { P P end R, 1 2 0 1",
        "nested { C R end, 2 0 0 0",
        "success { request_put { key: 'a' ignore_value: true } }, 2 1 0 1",
        "C success { request_put { key: 'a' ignore_value: true } }, 3 1 0 2",
        "success { request_delete_range { key: 'a' prev_kv: true } }, 1 0 1 1",
    })
    void writeTxnHasAStepOfChecksAndOneOfOperations(String request, String expected)
            throws Exception {
        try (WriteView view = store.write()) {
            executor.write(txn(request), view, true);
            view.end();
        }
        assertThat(counts()).isEqualTo(expected);
    }

    @Test
    void lookingAtThePreviousPairIsARange() throws Exception {
        try (WriteView view = store.write()) {
            executor.put(TextFormat.parse("key: 'a' prev_kv: true", PutRequest.class), view, true);
            view.end();
        }
        assertThat(counts()).isEqualTo("1 1 0 1");
        try (WriteView view = store.write()) {
            executor.delete(TextFormat.parse("key: 'a'", DeleteRangeRequest.class), view, true);
            view.end();
        }
        assertThat(counts()).isEqualTo("1 1 1 1");
    }

    @Test
    void revokingALeaseDeletesItsKeysInOneStep() {
        operations.recordRevoke(1);
        assertThat(counts()).isEqualTo("0 0 1 0");
        operations.recordRevoke(2);
        assertThat(counts()).isEqualTo("0 0 3 1");
    }

    /** These results are those of etcd 3.7. Version 3.5 checks all puts first. */
    @ParameterizedTest
    @CsvSource({
        "$future $lease, FUTURE_REVISION, 0",
        "$lease $future, LEASE_NOT_FOUND, 0",
        "$future $missing, FUTURE_REVISION, 0",
        "$missing $future, KEY_NOT_FOUND, 1",
        "nested { $future end $lease, FUTURE_REVISION, 0",
        "nested { P end nested { $missing end $lease, KEY_NOT_FOUND, 1",
        "success { request_put { key: 'x' ignore_value: true lease: 7 } }, LEASE_NOT_FOUND, 0",
    })
    void refusedTxnStopsAtItsFirstFault(String request, EtcdError expected, long ranges)
            throws Exception {
        TxnRequest txn =
                txn(
                        request.replace(
                                        "$future",
                                        "success { request_range { key: 'a' revision: 99 } }")
                                .replace("$lease", "success { request_put { key: 'b' lease: 7 } }")
                                .replace(
                                        "$missing",
                                        "success { request_put { key: 'c' ignore_value: true } }"));
        try (WriteView view = store.write()) {
            assertThatThrownBy(() -> executor.write(txn, view, true))
                    .isInstanceOfSatisfying(
                            RefusedException.class, e -> assertThat(e.error()).isEqualTo(expected));
            view.end();
        }
        assertThat(counts()).isEqualTo(ranges + " 0 0 0");
    }
}
