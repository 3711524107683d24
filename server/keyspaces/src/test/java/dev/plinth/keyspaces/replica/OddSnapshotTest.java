package dev.plinth.keyspaces.replica;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.plinth.api.authpb.Permission;
import dev.plinth.api.authpb.Role;
import dev.plinth.api.authpb.User;
import dev.plinth.api.mvccpb.KeyValue;
import dev.plinth.mvcc.backend.MetaKeys;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.mvcc.codec.RevisionKey;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.options.Options;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.state.snapshot.SavedSnapshot;
import dev.plinth.walio.io.LinuxDisk;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Snapshots whose checksum is right, but with which no replica could run. */
class OddSnapshotTest {
    private static final byte[] GARBAGE = {-1, -1, -1};

    @TempDir Path folder;

    private Path database(Consumer<Function<SchemaBucket, Bucket>> content) {
        Path file = folder.resolve("snapshot");
        try (Database database =
                Database.open(new LinuxDisk(), file, Options.etcd().withInitialMapBytes(1 << 20))) {
            database.update(change -> {
                change.createBucket(SchemaBucket.KEY.nameBytes());
                content.accept(bucket -> change.createBucketIfMissing(bucket.nameBytes()));
            });
        }
        return file;
    }

    private void assertRefused(Path database, String reason) throws Exception {
        byte[] checksum = SavedSnapshot.sha256().digest(Files.readAllBytes(database));
        Files.write(database, checksum, StandardOpenOption.APPEND);
        try (TestHost host =
                new TestHost(new LinuxDisk(), folder.resolve("data"), new ConcurrentHashMap<>())) {
            assertThatThrownBy(() ->
                            host.replicas.createFounderFiles(
                                    TestHost.keyspace("copy", 1, 0, 0), 1, database))
                    .isInstanceOf(StartException.class)
                    .hasMessageContainingAll("the snapshot cannot be used", reason)
                    .hasMessageNotContaining("db.tmp");
        }
        assertThat(folder.resolve("data/keyspaces")).isEmptyDirectory();
        Files.delete(database);
    }

    @Test
    void entriesThatMeanNothing() throws Exception {
        assertRefused(database(in -> in.apply(SchemaBucket.KEY).put(GARBAGE, GARBAGE)), "revision");
        assertRefused(
                database(in -> in.apply(SchemaBucket.AUTH_USERS).put(GARBAGE, GARBAGE)), "user");
        assertRefused(database(in -> in.apply(SchemaBucket.LEASE).put(GARBAGE, GARBAGE)), "");
        assertRefused(
                database(in ->
                        in.apply(SchemaBucket.META)
                                .put(MetaKeys.finishedCompactRevision(), GARBAGE)),
                "revision");
    }

    @Test
    void nestedBucket() throws Exception {
        assertRefused(
                database(in -> in.apply(SchemaBucket.AUTH).createBucket(GARBAGE)),
                "contains a bucket");
    }

    @Test
    void keysOutOfOrder() throws Exception {
        Path file =
                database(in -> {
                    in.apply(SchemaBucket.META).put("first-a".getBytes(US_ASCII), new byte[2000]);
                    in.apply(SchemaBucket.META).put("first-b".getBytes(US_ASCII), new byte[2000]);
                });
        var latin = StandardCharsets.ISO_8859_1;
        Files.writeString(file, Files.readString(file, latin).replace("first-a", "first-c"), latin);
        assertRefused(file, "damaged");
    }

    @Test
    void morePermissionsThanTheHeapTakes() throws Exception {
        Role.Builder role = Role.newBuilder();
        for (int i = 0; i < 100; i++) {
            role.addKeyPermission(Permission.newBuilder().setKey(ByteString.copyFromUtf8("k" + i)));
        }
        assertRefused(
                database(in -> {
                    in.apply(SchemaBucket.AUTH_ROLES)
                            .put("role".getBytes(US_ASCII), role.build().toByteArray());
                    for (int i = 0; i < 1000; i++) {
                        in.apply(SchemaBucket.AUTH_USERS)
                                .put(
                                        ("u" + i).getBytes(US_ASCII),
                                        User.newBuilder().addRoles("role").build().toByteArray());
                    }
                }),
                "users, roles and prefix quotas need more than");
    }

    @Test
    void moreKeysWithLeasesThanTheHeapTakes() throws Exception {
        assertRefused(
                database(in -> {
                    for (int i = 0; i < 20; i++) {
                        KeyValue pair =
                                KeyValue.newBuilder()
                                        .setKey(ByteString.copyFromUtf8(i + "k".repeat(300_000)))
                                        .setVersion(1)
                                        .setLease(7)
                                        .build();
                        in.apply(SchemaBucket.KEY)
                                .put(RevisionKey.encode(2, i, false), pair.toByteArray());
                    }
                }),
                "leases and their keys need more than");
    }

    @Test
    void moreKeysThanTheIndexTakes() {
        Path file =
                database(in -> {
                    for (int i = 0; i < 1000; i++) {
                        ByteString key = ByteString.copyFromUtf8(i % 100 + "k".repeat(1000));
                        KeyValue pair = KeyValue.newBuilder().setKey(key).setVersion(2 + i).build();
                        in.apply(SchemaBucket.KEY)
                                .put(RevisionKey.encode(2 + i, 0, false), pair.toByteArray());
                    }
                });
        try (Database database =
                        Database.open(
                                new LinuxDisk(),
                                file,
                                Options.etcd().withInitialMapBytes(1 << 20));
                ReadTransaction read = database.beginRead()) {
            // Each key counts once.
            new SnapshotCheck(0, 0, 55_000).run(read);
            assertThatThrownBy(() -> new SnapshotCheck(0, 0, 45_000).run(read))
                    .hasMessageContaining("keys and revisions need more than");
        }
    }
}
