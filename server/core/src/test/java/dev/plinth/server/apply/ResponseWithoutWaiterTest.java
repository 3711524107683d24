package dev.plinth.server.apply;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.TextFormat;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.StoreOptions;
import dev.plinth.mvcc.WriteView;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.mvcc.lease.LessorOptions;
import dev.plinth.pagestore.Database;
import dev.plinth.server.auth.AuthApplier;
import dev.plinth.server.auth.AuthStore;
import dev.plinth.server.auth.Passwords;
import dev.plinth.server.auth.SimpleTokens;
import dev.plinth.server.member.ApplyResult;
import dev.plinth.server.observe.Metrics;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.walio.io.LinuxDisk;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Every member applies every entry, but only one has a client that waits for the response. The
 * others must not copy pairs for it: a single delete can cover more data than fits into the heap.
 */
@SuppressWarnings("NullAway") // these entries do not change the cluster
final class ResponseWithoutWaiterTest {
    private static final String PUT = "{ key: 'a' value: '2' prev_kv: true }";
    private static final String DELETE = "{ key: 'a' range_end: 'z' prev_kv: true }";

    private final List<ApplyResult> results = new ArrayList<>();
    private boolean isAwaited;
    @TempDir private Path folder;
    private Backend backend;
    private KeyValueStore store;
    private Applier applier;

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
        store =
                KeyValueStore.open(
                        backend,
                        Lessor.recover(backend, LessorOptions.DEFAULT),
                        StoreOptions.DEFAULT);
        SecureRandom random = new SecureRandom();
        AuthStore auth =
                new AuthStore(
                        backend,
                        new SimpleTokens(1, () -> 0, random),
                        new Passwords(4, random, Runnable::run));
        applier =
                new Applier(
                        new Applier.State(
                                store,
                                new AlarmStore(backend),
                                new AuthApplier(auth, true),
                                null,
                                () -> 0),
                        new BackendQuota(-1, () -> 0),
                        new Waiters() {
                            @Override
                            public boolean isWaiting(long requestId) {
                                return isAwaited;
                            }

                            @Override
                            public void complete(long requestId, ApplyResult result) {
                                results.add(result);
                            }
                        },
                        () -> {},
                        () -> 0,
                        new ApplyRecorder(
                                new Metrics(), () -> 0, Long.MAX_VALUE, QuietLog.create()));
    }

    @AfterEach
    void close() {
        store.close();
        backend.close();
    }

    private String answer(String request) throws Exception {
        try (WriteView view = store.write()) {
            view.put(new byte[] {'a'}, new byte[] {'1'}, 0);
            view.end();
        }
        byte[] entry =
                TextFormat.parse("header { ID: 1 } " + request, InternalRaftRequest.class)
                        .toByteArray();
        applier.apply(entry, 0, entry.length, true);
        return results.removeLast().toString();
    }

    @ParameterizedTest
    @CsvSource({
        "put " + PUT,
        "delete_range " + DELETE,
        "txn { success { request_put " + PUT + " } }",
        "txn { success { request_delete_range " + DELETE + " } }",
        "txn { success { request_txn { success { request_delete_range " + DELETE + " } } } }",
    })
    void containsNoPreviousPairs(String request) throws Exception {
        assertThat(answer(request)).doesNotContain("prev_kv");
        isAwaited = true;
        assertThat(answer(request)).contains("prev_kv");
    }
}
