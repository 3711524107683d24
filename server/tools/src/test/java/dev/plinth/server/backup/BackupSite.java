package dev.plinth.server.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.StoreOptions;
import dev.plinth.mvcc.WriteView;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.mvcc.lease.LessorOptions;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.options.Options;
import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.KeyFile;
import dev.plinth.server.backup.archive.Libraries;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.consensus.ApplyLoop;
import dev.plinth.server.observe.Metrics;
import dev.plinth.server.testing.CapturedLog;
import dev.plinth.tools.backup.DatabaseBuilder;
import dev.plinth.tools.backup.Goal;
import dev.plinth.tools.backup.HistoryChoice;
import dev.plinth.tools.backup.KeyCollector;
import dev.plinth.tools.backup.Replay;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.MemoryDisk;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A target, a clock, and members with real stores whose backups the test drives step by step. */
final class BackupSite implements Clock, AutoCloseable {
    static final long HOUR = TimeUnit.HOURS.toMillis(1);
    static final Replay.Observer SILENT =
            new Replay.Observer() {
                @Override
                public void progress(long done, long total) {}

                @Override
                public void warn(String problem) {}
            };

    final MemoryTarget target = new MemoryTarget();
    final CapturedLog log = new CapturedLog();
    final Libraries libraries = Libraries.load();
    final Random random = new Random(1);
    long millis = Instant.parse("2026-12-24T18:00:00Z").toEpochMilli();
    Schedule schedule = new Schedule(1_000_000_000, 6 * HOUR, 72 * HOUR, 3, 1024);
    @Nullable KeyFile keys;

    private final Path folder;
    private final MemoryDisk disk = new MemoryDisk();
    private final List<Member> all = new ArrayList<>();
    private int files;

    BackupSite(Path folder) throws IOException {
        this.folder = folder;
    }

    @Override
    public long monotonicNanos() {
        return millis * 1_000_000;
    }

    @Override
    public long wallMillis() {
        return millis;
    }

    Archive archive() {
        return new Archive(target, libraries, keys);
    }

    /** An entry of the log. */
    record Entry(long requestId, Consumer<Member> effect) {}

    /** Members that apply the same entries. */
    final class Cluster {
        final List<Member> members = new ArrayList<>();
        final List<Entry> entries = new ArrayList<>();

        /** Starts a member, which applies the log so far and announces itself. */
        Member start() {
            Member member = new Member(this);
            entries.forEach(member::apply);
            members.add(member);
            commit(_ -> {});
            member.uploader.announced();
            return member;
        }

        Member startLeader() {
            Member member = start();
            member.leads = true;
            member.work();
            return member;
        }

        /** Another cluster with the same log so far. */
        Cluster fork() {
            Cluster other = new Cluster();
            other.entries.addAll(entries);
            return other;
        }

        void commit(Consumer<Member> effect) {
            millis += 10;
            Entry entry = new Entry(random.nextLong(), effect);
            entries.add(entry);
            members.forEach(member -> member.apply(entry));
        }

        void put(String key, String value) {
            commit(member -> member.write(txn -> txn.put(bytes(key), bytes(value), 0)));
        }
    }

    /** A member without raft. */
    final class Member implements Leadership {
        final Metrics registry = new Metrics();
        final Backend backend;
        final KeyValueStore store;
        final BackupMetrics metrics;
        final Uploader uploader;
        final Copier copier;
        boolean leads;

        private final Cluster cluster;
        private final Journal journal;

        Member(Cluster cluster) {
            this.cluster = cluster;
            backend = open(disk, Path.of("/db" + files++));
            store = store(backend);
            journal =
                    new Journal(
                            () -> backend,
                            store,
                            BackupSite.this,
                            MemorySegment.ofArray(new byte[16 << 10]));
            metrics = new BackupMetrics(registry, this, BackupSite.this);
            BackupContext context =
                    new BackupContext(this, schedule, BackupSite.this, random, metrics, log.log());
            uploader = new Uploader(journal, archive(), context);
            copier = new Copier(() -> backend, journal, archive(), context);
            all.add(this);
        }

        void apply(Entry entry) {
            byte[] data = ByteBuffer.allocate(Long.BYTES).putLong(entry.requestId()).array();
            ApplyLoop.EntryApplier applier = (_, _, _, _) -> entry.effect().accept(this);
            backend.beginEntry(backend.consistentIndex() + 1, 1);
            journal.around(applier).apply(data, 0, data.length, true);
            backend.endEntry();
        }

        void write(Consumer<WriteView> changes) {
            try (WriteView txn = store.write()) {
                changes.accept(txn);
                txn.end();
            }
        }

        void finishCompactions() {
            while (store.compactor().doWork(0) > 0) {}
        }

        /** Lets the interval and any pause pass, and does all work that is due. */
        void work() {
            millis += 2000;
            for (int idle = 0; idle < 2; ) {
                boolean uploaded = uploader.doWork();
                idle = copier.doWork(uploader.shift()) || uploaded ? 0 : idle + 1;
            }
        }

        double lagSeconds() {
            return metrics.lagSeconds(millis);
        }

        String state() {
            return describe(backend, store);
        }

        @Override
        public boolean leads() {
            return leads;
        }

        @Override
        public void catchUp() {
            cluster.commit(_ -> {});
        }
    }

    private static Backend open(Disk disk, Path file) {
        Options options =
                Backend.databaseOptions().withInitialMapBytes(1 << 20).withPopulate(false);
        return Backend.open(Database.open(disk, file, options), BackendOptions.DEFAULT);
    }

    private static KeyValueStore store(Backend backend) {
        return KeyValueStore.open(
                backend,
                Lessor.recover(backend, LessorOptions.DEFAULT),
                new StoreOptions(5, 0, 1 << 16));
    }

    private static String describe(Backend backend, KeyValueStore store) {
        StringBuilder text = new StringBuilder(store.hashKv(0).toString());
        HexFormat hex = HexFormat.of();
        for (SchemaBucket bucket : List.of(SchemaBucket.LEASE, SchemaBucket.AUTH_USERS)) {
            backend.forEach(
                    bucket,
                    (key, value) ->
                            text.append(" " + hex.formatHex(key) + "=" + hex.formatHex(value)));
        }
        return text.toString();
    }

    /** Restores a file, and describes it like {@link Member#state}. */
    String restore(String history, Goal goal) throws IOException {
        Path file = folder.resolve("restored" + files++);
        try (DatabaseBuilder builder = new DatabaseBuilder(new LinuxDisk(), file)) {
            builder.finish(replay(history, goal, builder));
        }
        try (Backend backend = open(new LinuxDisk(), file);
                KeyValueStore store = store(backend)) {
            return describe(backend, store);
        }
    }

    /** The value of a key at a goal; empty if there is none. */
    String get(String history, Goal goal, String key) throws IOException {
        KeyCollector found = new KeyCollector(bytes(key), false);
        replay(history, goal, found);
        return found.pairs().isEmpty() ? "" : found.pairs().getFirst().getValue().toStringUtf8();
    }

    private Moment replay(String history, Goal goal, Replay.Receiver receiver) throws IOException {
        Archive archive = archive();
        return new Replay(archive, goal, receiver, SILENT)
                .run(HistoryChoice.choose(archive, history, goal));
    }

    static Goal revision(long revision) {
        return new Goal(revision, Goal.ANY);
    }

    static Goal time(long millis) {
        return new Goal(Goal.ANY, millis);
    }

    static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    @Override
    public void close() throws IOException {
        for (Member member : all) {
            member.store.close();
            member.backend.close();
        }
        disk.close();
    }
}
