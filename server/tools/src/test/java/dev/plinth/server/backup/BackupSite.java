package dev.plinth.server.backup;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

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
import dev.plinth.server.backup.archive.BackupHistory;
import dev.plinth.server.backup.archive.KeyFile;
import dev.plinth.server.backup.archive.Libraries;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.archive.SegmentLabel;
import dev.plinth.server.backup.restore.BackupReplay;
import dev.plinth.server.backup.restore.ContentCheck;
import dev.plinth.server.backup.restore.HistoryChoice;
import dev.plinth.server.backup.restore.HistoryChoice.Candidate;
import dev.plinth.server.backup.restore.HistorySummary;
import dev.plinth.server.backup.restore.KeyCollector;
import dev.plinth.server.backup.restore.RestoreGoal;
import dev.plinth.server.observability.ExpositionFormat;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.replication.consensus.ApplyLoop;
import dev.plinth.server.state.cluster.HistoryId;
import dev.plinth.server.state.cluster.HistoryId.Beginning;
import dev.plinth.server.state.origin.Origin;
import dev.plinth.server.testing.CapturedLog;
import dev.plinth.server.testing.MemoryTarget;
import dev.plinth.tools.backup.DatabaseBuilder;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.MemoryDisk;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A target, a clock, and members with real stores whose backups the test drives step by step. */
final class BackupSite implements Clock, BackupReplay.Observer, AutoCloseable {
    static final long HOUR = TimeUnit.HOURS.toMillis(1);
    static final long MINUTE = TimeUnit.MINUTES.toMillis(1);

    final MemoryTarget target = new MemoryTarget();
    final CapturedLog log = new CapturedLog();
    final Libraries libraries = Libraries.load();
    final Random random = new Random(1);
    long millis = Instant.parse("2026-12-24T18:00:00Z").toEpochMilli();

    /** How far the members' wall clocks are ahead of {@link #millis}. */
    long jumpMillis;

    BackupSchedule schedule = schedule(1000, 6 * HOUR, 72 * HOUR, 3, 1024);
    int bufferBytes = 16 << 10;
    final List<String> warnings = new ArrayList<>();
    @Nullable KeyFile keys;

    /** If it is set, the members that start from now on are replicas of keyspaces. */
    @Nullable JournalPool pool;

    final Semaphore copies = new Semaphore(8);

    private final Path folder;
    final MemoryDisk disk = new MemoryDisk();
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
        return millis + jumpMillis;
    }

    @Override
    public void progress(long done, long total) {}

    @Override
    public void warn(String problem) {
        warnings.add(problem);
    }

    static BackupSchedule schedule(
            long intervalMillis,
            long copyMillis,
            long retentionMillis,
            int copies,
            int objectBytes) {
        return new BackupSchedule(
                intervalMillis * 1_000_000,
                copyMillis,
                retentionMillis,
                copies,
                objectBytes,
                BackupSchedule.Pace.DIRECTORY);
    }

    /** Members that start from now on, and restores, use these keys. */
    void useKeys(String text) throws IOException {
        keys = KeyFile.read(Files.writeString(folder.resolve("keys"), text), libraries);
    }

    List<String> histories() throws IOException {
        return new HistoryChoice(archive()).named("").stream().map(Candidate::name).toList();
    }

    /** Reads all objects of a history, like {@code backup verify}. */
    HistorySummary verify(String name) throws IOException {
        Archive archive = archive();
        BackupHistory history = new HistoryChoice(archive).named(name).getFirst().history();
        return HistorySummary.of(archive, history, ContentCheck.of(archive, history, this));
    }

    /** Takes the owners out of all labels, as if release 0.5.0 had written them. */
    void stripOwners() throws IOException {
        Archive archive = archive();
        for (String name : archive.segments()) {
            SegmentLabel old = Objects.requireNonNull(archive.label(name));
            archive.write(
                    name,
                    new SegmentLabel(
                            old.history(),
                            old.cluster(),
                            old.number(),
                            old.key(),
                            old.parent(),
                            old.start(),
                            old.own(),
                            old.seen(),
                            null,
                            null));
        }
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

        /** The members that the alarm CORRUPT names; all of them if it names member 0. */
        final List<Member> suspects = new ArrayList<>();

        String id = "c1";
        Origin origin = Origin.NONE;

        /** For a keyspace, the history ID of its main store. */
        String mainId = "main";

        /** Starts a member, which applies the log so far and announces itself. */
        Member start() {
            return start(Path.of("/member" + files++));
        }

        private Member start(Path directory) {
            Member member = new Member(this, directory);
            entries.stream().skip(member.backend.consistentIndex()).forEach(member::apply);
            members.add(member);
            commit(_ -> {});
            member.backup.onMemberAnnounced();
            return member;
        }

        /** Ends a member after a checkpoint, without a last upload, and starts it as the leader. */
        Member restart(Member member) {
            member.backend.forceCommit();
            members.remove(member);
            all.remove(member);
            member.close();
            Member next = start(member.directory);
            next.leads = true;
            return next;
        }

        Member startLeader() {
            Member member = start();
            member.leads = true;
            member.work();
            return member;
        }

        /** A cluster that begins with the keys of a history's newest state, as after a restore. */
        Cluster restored(String history, String newId) throws IOException {
            Candidate parent =
                    new HistoryChoice(archive()).choose(history, RestoreGoal.NEWEST, _ -> {});
            KeyCollector keys = new KeyCollector(new byte[0], true);
            long revision = replay(parent.name(), RestoreGoal.NEWEST, keys).revision();
            Cluster other = new Cluster();
            other.id = newId;
            keys.pairs()
                    .forEach(pair ->
                            other.put(
                                    pair.getKey().toStringUtf8(), pair.getValue().toStringUtf8()));
            other.store(
                    HistoryId.undrawn(Beginning.RESTORED, parent.history().ownerId(), 0, revision));
            return other;
        }

        /** Another cluster with the same log so far. */
        Cluster fork() {
            Cluster other = new Cluster();
            other.entries.addAll(entries);
            other.id = id;
            other.origin = origin;
            other.mainId = mainId;
            return other;
        }

        void commit(Consumer<Member> effect) {
            millis += 10;
            Entry entry = new Entry(random.nextLong(), effect);
            entries.add(entry);
            members.forEach(member -> member.apply(entry));
        }

        void store(HistoryId historyId) {
            commit(member -> historyId.row().writeTo(member.backend));
        }

        void put(String key, String value) {
            commit(member -> member.write(txn -> txn.put(bytes(key), bytes(value), 0)));
        }
    }

    /** A member without raft. */
    final class Member implements BackupLeadership {
        final Metrics registry = new Metrics();
        final Backend backend;
        final KeyValueStore store;
        final Backup backup;
        final Path directory;
        boolean leads;
        long term;

        private final Cluster cluster;
        final Journal journal;
        private final JournalFile file;

        Member(Cluster cluster, Path directory) {
            this.cluster = cluster;
            this.directory = directory;
            try {
                if (!disk.exists(directory)) {
                    disk.createDirectory(directory, Disk.OWNER_DIRECTORY);
                }
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            backend = open(disk, directory.resolve("db"));
            store = store(backend);
            journal =
                    pool != null
                            ? pool.add(() -> backend, store)
                            : new Journal(
                                    () -> backend,
                                    store,
                                    BackupSite.this,
                                    MemorySegment.ofArray(new byte[bufferBytes]));
            file =
                    new JournalFile(
                            journal, backend, store.currentRevision(), disk, directory, log.log());
            backup =
                    new Backup(
                            journal,
                            BackupSite.this::archive,
                            schedule,
                            new Backup.MemberParts(
                                    this,
                                    () -> backend,
                                    BackupSite.this,
                                    random,
                                    registry,
                                    log.log()),
                            pool == null
                                    ? null
                                    : new Backup.Shared(
                                            this, () -> cluster.mainId, archive(), copies));
            all.add(this);
        }

        private void close() {
            file.close();
            store.close();
            backend.close();
        }

        void apply(Entry entry) {
            byte[] data = ByteBuffer.allocate(Long.BYTES).putLong(entry.requestId()).array();
            ApplyLoop.EntryApplier applier = (_, _, _, _) -> entry.effect().accept(this);
            backend.beginEntry(backend.consistentIndex() + 1, 1);
            journal.recordingApplier(applier).apply(data, 0, data.length, true);
            backend.endEntry();
        }

        void write(Consumer<WriteView> changes) {
            try (WriteView txn = store.write()) {
                changes.accept(txn);
                txn.end();
            }
        }

        void compactAll() {
            while (store.compactor().doWork(0) > 0) {}
        }

        /** Lets the interval and any pause pass, and does all work that is due. */
        void work() {
            millis += 2000;
            for (int idle = 0, steps = 0; idle < 3; steps++) {
                assertThat(steps).as("steps without an end").isLessThan(10_000);
                idle = step() ? 0 : idle + 1;
            }
        }

        boolean step() {
            boolean hasUploaded = backup.upload();
            return backup.maintain() || hasUploaded;
        }

        /** Works once a minute for a while. */
        void workFor(long duration) {
            for (long end = millis + duration; millis < end; ) {
                millis += MINUTE;
                work();
            }
        }

        double metric(String name) {
            String start = "plinth_backup_" + name + " ";
            return ExpositionFormat.PROMETHEUS
                    .write(registry)
                    .lines()
                    .filter(line -> line.startsWith(start))
                    .mapToDouble(line -> Double.parseDouble(line.substring(start.length())))
                    .findFirst()
                    .orElseThrow();
        }

        double lagSeconds() {
            return metric("lag_seconds");
        }

        String state() {
            return describe(backend, store);
        }

        @Override
        public boolean leads() {
            return leads;
        }

        @Override
        public long term() {
            return term;
        }

        @Override
        public String clusterId() {
            return cluster.id;
        }

        @Override
        public Origin origin() {
            return cluster.origin;
        }

        @Override
        public @Nullable HistoryId historyId() {
            return HistoryId.read(backend);
        }

        @Override
        public CompletableFuture<Void> proposeHistoryId(HistoryId id, long term) {
            cluster.store(id);
            return CompletableFuture.completedFuture(null);
        }

        @Override
        public boolean hasCorruptAlarm() {
            return !cluster.suspects.isEmpty();
        }

        @Override
        public boolean mayHaveCorruptData() {
            return cluster.suspects.contains(this);
        }

        @Override
        public CompletableFuture<Void> catchUp() {
            cluster.commit(_ -> {});
            return CompletableFuture.completedFuture(null);
        }

        @Override
        public CompletableFuture<Void> finishCompactions() {
            return store.compactionBarrier().toCompletableFuture();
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
    String restore(String history, RestoreGoal goal) throws IOException {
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
    String get(String history, RestoreGoal goal, String key) throws IOException {
        KeyCollector found = new KeyCollector(bytes(key), false);
        replay(history, goal, found);
        return found.pairs().isEmpty() ? "" : found.pairs().getFirst().getValue().toStringUtf8();
    }

    Moment replay(String history, RestoreGoal goal, BackupReplay.Receiver receiver)
            throws IOException {
        Archive archive = archive();
        Candidate chosen = new HistoryChoice(archive).choose(history, goal, this::warn);
        return new BackupReplay(archive, chosen.history(), goal, receiver, this).run();
    }

    static RestoreGoal revision(long revision) {
        return new RestoreGoal(revision, RestoreGoal.ANY);
    }

    static RestoreGoal time(long millis) {
        return new RestoreGoal(RestoreGoal.ANY, millis);
    }

    static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    @Override
    public void close() throws IOException {
        all.forEach(Member::close);
        if (pool != null) {
            pool.close();
        }
        disk.close();
    }
}
