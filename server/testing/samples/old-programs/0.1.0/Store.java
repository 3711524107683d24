import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.mvcc.*;
import dev.plinth.mvcc.backend.*;
import dev.plinth.mvcc.lease.*;
import dev.plinth.mvcc.watch.WatchEvent;
import dev.plinth.pagestore.*;
import dev.plinth.pagestore.inspect.InspectedFile;
import dev.plinth.pagestore.map.*;
import dev.plinth.walio.io.*;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Uses the page store and mvcc by the names of release 0.1.0. Do not modernize it. */
class Store {
    private static final Disk DISK = new LinuxDisk();
    private static final byte[] KEY = "key".getBytes(UTF_8);
    private static final long SECOND = 1_000_000_000L;

    static void run(Path folder) throws Exception {
        pages(folder.resolve("pages"), folder.resolve("copy"));
        damage(Files.write(folder.resolve("zeros"), new byte[1 << 16]));
        revisions(folder.resolve("revisions"));
    }

    private static void pages(Path file, Path copy) throws Exception {
        LockWait wait = LockWait.upTo(SECOND, new SystemClock());
        Options options =
                Options.defaults()
                        .withDurability(Durability.AT_CHECKPOINT)
                        .withFreelist(FreelistKind.BITMAP)
                        .withLockWait(wait);
        try (Database database = Database.open(DISK, file, options)) {
            database.update(transaction -> transaction.createBucket(KEY).put(KEY, KEY));
            System.out.println(database.options().durability() + " " + database.options().freelist());
            System.out.println(database.options().lockWait().timeoutNanos());
            try {
                database.update(transaction -> transaction.createBucket(KEY));
            } catch (DatabaseException.BucketExists e) {
                System.out.println(e.reason());
            }
            System.out.println(new OnlineShrink(database).step(0).hasProgressed());
        }
        Compaction.copy(DISK, file, copy, options, 0);
        try (InspectedFile inspected = InspectedFile.open(DISK, copy, wait)) {
            PageMap map = PageMap.of(inspected);
            System.out.println(map.findingCount() + " " + PageMapHtml.of(map).contains("\"key\""));
        }
    }

    private static void damage(Path file) {
        try {
            Database.open(DISK, file, Options.etcd()).close();
        } catch (DatabaseException e) {
            System.out.println(e instanceof DatabaseException.Invalid ? e.reason() : "another");
        }
    }

    private static void revisions(Path file) {
        Database database = Database.open(DISK, file, Backend.databaseOptions());
        Backend backend = Backend.open(database, BackendOptions.DEFAULT);
        Lessor lessor = Lessor.recover(backend, new LessorOptions(2, SECOND, 10, 0, true));
        try (KeyValueStore store = KeyValueStore.open(backend, lessor, StoreOptions.DEFAULT)) {
            lessor.persistCheckpoints(false);
            backend.beginEntry(1, 1);
            lessor.grant(7, 5, 0);
            try (WriteView write = store.write()) {
                write.put(KEY, KEY, 7);
            }
            backend.endEntry();
            for (int term = 0; term < 2; term++) {
                lessor.promote(0, 0);
                System.out.println(lessor.round(6 * SECOND).expired());
                lessor.demote();
                System.out.println(lessor.isPrimary());
            }
            backend.beginEntry(2, 1);
            lessor.revoke(7, store);
            backend.endEntry();
            System.out.println(WatchEvent.delete(KEY, 3).encodedWithPrevious(store).length);
            try (ReadView read = store.read()) {
                System.out.println(read.range(RangeQuery.ofKey(KEY)).size());
                read.range(RangeQuery.of(KEY, null, 0, 99));
            } catch (MvccException e) {
                MvccException.Reason reason = e.reason();
                System.out.println(reason + " " + (reason.exception() == e));
            }
        }
        System.out.println(new LeaseWork(List.of(7L), List.of()).expired());
        try {
            dev.plinth.mvcc.codec.LeaseRecord.decode(new byte[] {8});
        } catch (StoreCorruptedException e) {
            System.out.println("corrupted");
        }
    }
}
