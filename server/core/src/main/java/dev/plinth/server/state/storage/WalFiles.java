package dev.plinth.server.state.storage;

import dev.plinth.raft.Entry;
import dev.plinth.raft.HardState;
import dev.plinth.raft.RaftDecodeException;
import dev.plinth.raft.Snapshot;
import dev.plinth.raft.WireForm;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.memory.MemoryPlan;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.cluster.RaftMembers;
import dev.plinth.walio.LogEntry;
import dev.plinth.walio.Replay;
import dev.plinth.walio.SnapshotMark;
import dev.plinth.walio.SnapshotMarks;
import dev.plinth.walio.WalObserver;
import dev.plinth.walio.WalOptions;
import dev.plinth.walio.WriteAheadLog;
import dev.plinth.walio.WriteAheadLog.ClosedLog;
import dev.plinth.walio.WritePath;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Creates or opens a member's write-ahead log. A <em>snapshot mark</em> is a record in that log
 * that says where a restart begins to read it.
 */
public final class WalFiles {
    private final Disk disk;
    private final Clock clock;
    private final DataDir dir;
    private final ServerConfig config;
    private final WireForm form;
    private final WalOptions defaults;
    private final WalObserver observer;
    private final Log log;

    public WalFiles(
            Disk disk,
            Clock clock,
            DataDir dir,
            ServerConfig config,
            WireForm form,
            WalOptions defaults,
            WalObserver observer,
            Log log) {
        this.disk = disk;
        this.clock = clock;
        this.dir = dir;
        this.config = config;
        this.form = form;
        this.defaults = defaults;
        this.observer = observer;
        this.log = log;
    }

    /** The encoding of raft's messages that this etcd version uses. */
    public static WireForm wireForm(CompatVersion compat) {
        return compat == CompatVersion.V3_7 ? WireForm.V3_7 : WireForm.V3_5;
    }

    /** Creates the log of a member that joins a cluster. */
    public OpenedLog create(WalMetadata metadata) throws StartException {
        return create(metadata, WriteAheadLog::create);
    }

    /**
     * Creates the log of a member of a new cluster. The log only appears on disk with its first
     * commit, which contains the entries that add the founding members. Without those, a restarted
     * member would wait for a leader forever.
     */
    public OpenedLog createForFounder(WalMetadata metadata) throws StartException {
        return create(metadata, WriteAheadLog::createAtFirstCommit);
    }

    private interface WalFactory {
        WriteAheadLog create(
                Disk disk, Clock clock, Path directory, byte[] metadata, WalOptions options)
                throws IOException;
    }

    private OpenedLog create(WalMetadata metadata, WalFactory factory) throws StartException {
        try {
            WriteAheadLog wal =
                    factory.create(disk, clock, dir.wal(), metadata.encode(), options());
            logWritePath(wal);
            return new OpenedLog(
                    new WalEntryLog(wal, form),
                    metadata,
                    /* snapshotIndex= */ 0,
                    /* snapshotTerm= */ 0,
                    HardState.EMPTY,
                    List.of(),
                    dir.wal(),
                    /* endOffset= */ 0);
        } catch (IOException e) {
            throw new StartException("failed to create WAL: " + e.getMessage(), e);
        }
    }

    /**
     * Syncs the last snapshot mark and returns its index, or 0 if a start reads the log from its
     * beginning. After the sync, a power loss cannot change the result, so the caller may install
     * that snapshot.
     */
    public long syncLastSnapshotMark() throws StartException {
        SnapshotMark mark = lastMark();
        try {
            SnapshotMarks.makeDurable(disk, dir.wal(), mark);
        } catch (IOException e) {
            throw DamageException.forFailedStart("failed to open WAL: " + e.getMessage(), e);
        }
        return mark.index();
    }

    LoggedMembers membersUpTo(long index, OpenedLog opened) throws StartException {
        try {
            return LoggedMembers.upTo(index, lastMark(), opened.entries());
        } catch (RaftDecodeException e) {
            throw DamageException.forFailedStart(
                    "failed to read WAL in " + dir.wal() + ": " + e.getMessage(), e);
        }
    }

    /**
     * Returns the members that raft has at the database's last entry; null if the files do not show
     * them.
     */
    public @Nullable RaftMembers raftMembers(OpenedLog opened, RaftMembers.Stored stored)
            throws StartException {
        if (stored.index() > opened.lastIndex()) {
            // The log has lost entries, so the database may have changes that the log lacks.
            return null;
        }
        try {
            SnapshotMark position =
                    new SnapshotMark(
                            opened.snapshotIndex(), opened.snapshotTerm(), /* confState= */ null);
            // Try the snapshot's file first, because finding the mark means reading the whole log.
            Snapshot start = LoggedSnapshot.read(disk, dir.snap(), position);
            if (start == null) {
                start = LoggedSnapshot.read(disk, dir.snap(), lastMark());
            }
            List<Entry> applied =
                    opened.entries().subList(0, (int) (stored.index() - opened.snapshotIndex()));
            return start == null ? null : RaftMembers.after(stored, start, applied);
        } catch (IOException | RaftDecodeException e) {
            throw DamageException.forFailedStart(
                    "cannot read the members from %s and %s: %s"
                            .formatted(dir.snap(), dir.wal(), e.getMessage()),
                    e);
        }
    }

    private SnapshotMark lastMark() throws StartException {
        try {
            List<SnapshotMark> marks = SnapshotMarks.valid(disk, dir.wal());
            return marks.isEmpty() ? SnapshotMark.START : marks.getLast();
        } catch (IOException e) {
            throw DamageException.forFailedStart("failed to open WAL: " + e.getMessage(), e);
        }
    }

    /**
     * Opens the log at its last valid snapshot mark. Repairs a torn tail.
     *
     * @param requiredIndex the last entry in the database, which the log must reach
     */
    public OpenedLog open(long requiredIndex) throws StartException {
        return open(requiredIndex, /* closedLog= */ null);
    }

    /**
     * Opens the log like {@link #open(long)}, but faster if this process takes over from an old one
     * that has just closed the log.
     *
     * @param closedLog the old process's description of the log; null if there is no such process
     */
    public OpenedLog open(long requiredIndex, @Nullable ClosedLog closedLog) throws StartException {
        try {
            WriteAheadLog wal =
                    openWal(config.storage().allowsLostLog() ? 0 : requiredIndex, closedLog);
            SnapshotMark from = wal.replay().snapshot();
            try {
                logWritePath(wal);
                repeatNewestMarkIfNeeded(wal, from);
                OpenedLog opened = decodeReplay(wal, from);
                wal.forgetReplay();
                return opened;
            } catch (IOException | RaftDecodeException | StartException | RuntimeException e) {
                closeAfterFailure(wal, e);
                throw e;
            }
        } catch (IOException e) {
            throw DamageException.forFailedStart("failed to open WAL: " + e.getMessage(), e);
        } catch (RaftDecodeException e) {
            throw DamageException.forFailedStart(
                    "failed to read WAL in " + dir.wal() + ": " + e.getMessage(), e);
        }
    }

    private WriteAheadLog openWal(long requiredIndex, @Nullable ClosedLog closedLog)
            throws IOException {
        if (closedLog != null) {
            var resumed =
                    WriteAheadLog.resume(
                            disk, clock, dir.wal(), closedLog, requiredIndex, options());
            if (resumed.isPresent()) {
                log.info(
                        "resumed the log of the old process",
                        "snapshot-index",
                        closedLog.markIndex());
                return resumed.get();
            }
        }
        List<SnapshotMark> marks = SnapshotMarks.valid(disk, dir.wal());
        SnapshotMark from = marks.isEmpty() ? SnapshotMark.START : marks.getLast();
        log.info(
                marks.isEmpty()
                        ? "No snapshot found. Recovering WAL from scratch!"
                        : "constructed a snapshot from WAL record",
                "snapshot-index",
                from.index(),
                "walSnaps-count",
                marks.size());
        warnIfReplayIsLarge(from);
        return WriteAheadLog.open(disk, clock, dir.wal(), from, requiredIndex, options());
    }

    /** etcd, or a member with more memory, can leave more entries than this heap holds. */
    private void warnIfReplayIsLarge(SnapshotMark from) throws IOException {
        long heapBytes = MemoryPlan.ofProcess().heapBytes();
        long bytes = SnapshotMarks.entryBytesIfAbove(disk, dir.wal(), from, heapBytes / 2);
        if (bytes > 0) {
            // They should take half of the heap, which is a quarter of the memory.
            log.warn(
                    "the entries since the last snapshot may not fit into the heap",
                    "entries-mib",
                    bytes >> 20,
                    "heap-mib",
                    heapBytes >> 20,
                    "remedy",
                    "if this start fails with OutOfMemoryError, start once with "
                            + Math.ceilDiv(8 * bytes, 1 << 20)
                            + " MiB of memory");
        }
    }

    /**
     * Appends the newest snapshot mark again if the log ends with an older one. etcd begins at the
     * last mark in a log, and would fail if that is not the newest.
     */
    private void repeatNewestMarkIfNeeded(WriteAheadLog wal, SnapshotMark newest)
            throws IOException {
        if (wal.replay().endsWithOlderMark() && newest.confState() != null) {
            log.warn(
                    "the log ends with an old snapshot mark; repeating the newest one",
                    "snapshot-index",
                    newest.index());
            wal.appendSnapshot(newest);
            wal.commit();
        }
    }

    /** Releases the files' locks, so that a repair or another start in this process can begin. */
    private static void closeAfterFailure(WriteAheadLog wal, Exception failure) {
        try {
            wal.close();
        } catch (IOException | RuntimeException e) {
            failure.addSuppressed(e);
        }
    }

    /** Decodes the entries and the hard state that were read while the log was opened. */
    private OpenedLog decodeReplay(WriteAheadLog wal, SnapshotMark from)
            throws RaftDecodeException, StartException {
        Replay replay = wal.replay();
        List<Entry> entries = new ArrayList<>(replay.entries().size());
        for (LogEntry entry : replay.entries()) {
            entries.add(Entry.decode(entry.bytes(), 0, entry.bytes().length));
        }
        HardState state =
                replay.state()
                        .map(s -> new HardState(s.term(), s.vote(), s.commit()))
                        .orElse(HardState.EMPTY);
        return new OpenedLog(
                new WalEntryLog(wal, form),
                WalMetadata.decode(wal.metadata()),
                from.index(),
                from.term(),
                state,
                entries,
                Objects.requireNonNullElse(replay.endFile(), dir.wal()),
                replay.endOffset());
    }

    private WalOptions options() {
        WalOptions options =
                defaults.withSync(!config.storage().isUnsafeNoSync()).withObserver(observer);
        String writePathName = config.storage().walWritePath();
        return writePathName.equals("auto")
                ? options
                : options.withWritePath(WritePath.of(writePathName));
    }

    /**
     * Logs the <em>write path</em>: the method of writing, such as direct I/O, that the log has
     * chosen.
     */
    private void logWritePath(WriteAheadLog wal) {
        log.info(
                "selected the write path for the write-ahead log",
                "path",
                dir.wal().toString(),
                "write-path",
                wal.writePath().path().label(),
                "medians",
                wal.writePath().figures().isEmpty() ? "not measured" : wal.writePath().measured());
    }
}
