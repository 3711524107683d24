package dev.plinth.server.state.apply;

import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.StoreOptions;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.mvcc.lease.LessorOptions;
import dev.plinth.pagestore.Database;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.state.auth.AuthApplier;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.auth.Passwords;
import dev.plinth.server.state.auth.SimpleTokens;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.TestClock;
import dev.plinth.walio.io.LinuxDisk;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;

/** An applier on a new database, which records results and changes of the cluster. */
final class ApplierFixture implements ClusterState, AutoCloseable {
    final List<ApplyResult> results = new ArrayList<>();
    final List<String> clusterChanges = new ArrayList<>();
    final Metrics metrics = new Metrics();
    final KeyValueStore store;
    boolean isAwaited;

    final Backend backend;
    final AlarmStore alarms;
    final Applier applier;

    ApplierFixture(Path folder) {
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
                        new SimpleTokens(1, TestClock.STOPPED, random),
                        new Passwords(4, random, Runnable::run));
        alarms = new AlarmStore(backend);
        applier =
                new Applier(
                        new Applier.State(
                                store,
                                alarms,
                                new AuthApplier(auth, () -> true),
                                this,
                                new V2DataGuard("write-only", QuietLog.create()),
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
                        TestClock.STOPPED,
                        new ApplyRecorder(
                                metrics, TestClock.STOPPED, Long.MAX_VALUE, QuietLog.create()));
    }

    void apply(byte[] entry) {
        backend.beginEntry(backend.consistentIndex() + 1, 1);
        try {
            applier.apply(entry, 0, entry.length, true);
        } finally {
            backend.endEntry();
        }
    }

    @Override
    public void setClusterVersion(String version, boolean persist) {
        clusterChanges.add("version " + version);
    }

    @Override
    public void setMemberAttributes(long id, String name, List<String> urls, boolean persist) {
        clusterChanges.add("member " + id + " " + name + " " + urls);
    }

    @Override
    public void setDowngrade(boolean enabled, String targetVersion, boolean persist) {
        clusterChanges.add("downgrade " + targetVersion);
    }

    @Override
    public void setRow(ClusterRow row) {
        clusterChanges.add("row " + row.name() + " " + row.value());
        row.writeTo(backend);
    }

    @Override
    public void close() {
        store.close();
        backend.close();
    }
}
