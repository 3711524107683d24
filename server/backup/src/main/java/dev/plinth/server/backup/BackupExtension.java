package dev.plinth.server.backup;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.BackupUrl;
import dev.plinth.server.backup.archive.Failures;
import dev.plinth.server.backup.archive.FileTarget;
import dev.plinth.server.backup.archive.KeyFile;
import dev.plinth.server.backup.archive.Libraries;
import dev.plinth.server.backup.archive.Target;
import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.boot.extension.KeyspaceHost;
import dev.plinth.server.boot.extension.MemberExtension;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.boot.extension.RunningMember;
import dev.plinth.server.config.BackupConfig;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.replication.consensus.Consensus;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** Connects a member with its backup, if the flags ask for one. */
final class BackupExtension implements MemberExtension {

    /**
     * The space, in addition to the quota, that a backup leaves free on the member's own disk. It
     * is for the log, and for the writes until an alarm stops them.
     */
    private static final long RESERVE_BYTES = 512L << 20;

    private record Opened(
            Target target, Function<Target, Archive> archives, BackupSchedule.Pace pace) {}

    private final BackupConfig settings;
    private final Map<String, String> environment;

    /** The backup of the current member. A process may run several members, one after the other. */
    private volatile @Nullable Backup backup;

    // What the backups of the current member's keyspaces share. The first keyspace creates it with
    // the factory, which is null if there is no backup. Guarded by this.
    private @Nullable Supplier<SharedBackups> sharedFactory;
    private @Nullable SharedBackups shared;

    BackupExtension(BackupConfig settings, Map<String, String> environment) {
        this.settings = settings;
        this.environment = environment;
    }

    /**
     * Opens the target, and makes the member record its changes in a journal, from which the leader
     * uploads them.
     */
    @Override
    public void opened(OpenedMember member) throws StartException {
        if (!settings.isOn()) {
            return;
        }
        MemberContext around = member.around();
        RunningParts parts = member.parts();
        Opened opened = open(around, parts);
        Arena arena = Arena.ofShared();
        parts.onClose("backup's journal", arena);
        Journal journal =
                new Journal(
                        member.backend(),
                        member.store(),
                        around.clock(),
                        arena.allocate(settings.bufferBytes()));
        backup =
                new Backup(
                        journal,
                        () -> opened.archives().apply(opened.target()),
                        BackupSchedule.of(settings, opened.pace()),
                        startRecording(member, journal, new SecureRandom()));
        resetSharedBackups(() ->
                new SharedBackups(
                        settings,
                        opened.target(),
                        opened.archives(),
                        opened.pace(),
                        around.clock(),
                        around.metrics()));
        parts.onClose("backups of keyspaces", () -> resetSharedBackups(null));
    }

    /**
     * Fills a journal from its file, and lets it record a store's entries from now on. Returns what
     * a {@link Backup} needs from that store's member.
     */
    static Backup.Member startRecording(
            OpenedMember member, Journal journal, RandomGenerator random) {
        MemberContext around = member.around();
        member.parts()
                .onClose(
                        "backup's journal file",
                        new JournalFile(
                                journal,
                                member.backend().get(),
                                member.store().currentRevision(),
                                around.disk(),
                                around.dir().member(),
                                around.log()));
        Consensus consensus = member.consensus();
        consensus.applyWith(journal.around(member.applier()));
        return new Backup.Member(
                new MemberLeadership(consensus.member(), member.store(), member.alarms()),
                member.backend(),
                around.clock(),
                random,
                around.metrics(),
                around.log());
    }

    private synchronized void resetSharedBackups(@Nullable Supplier<SharedBackups> next) {
        if (shared != null) {
            shared.close();
        }
        shared = null;
        sharedFactory = next;
    }

    @Override
    public synchronized MemberExtension forKeyspace(KeyspaceHost keyspace) {
        if (sharedFactory == null) {
            // This extension only tells ctl backup that the keyspace has no backup.
            return new MemberExtension() {
                @Override
                public void attach(RunningMember replica) {
                    new BackupService(replica.services(), /* backup= */ null).attach(replica);
                }
            };
        }
        if (shared == null) {
            shared = sharedFactory.get();
        }
        return shared.forKeyspace(keyspace.name());
    }

    @Override
    public void attach(RunningMember member) {
        new BackupService(member.services(), backup).attach(member);
    }

    /**
     * Starts the backup's threads. They are stopped after the client listeners, and then upload the
     * last changes.
     */
    @Override
    public void start(RunningMember member) {
        Backup current = backup;
        if (current != null) {
            BackupThreads threads = new BackupThreads(current, member.opened().around().log());
            threads.start();
            member.opened().parts().onClose("backup", threads);
        }
    }

    @Override
    public void announced() {
        Backup current = backup;
        if (current != null) {
            current.announced();
        }
    }

    private Opened open(MemberContext around, RunningParts parts) throws StartException {
        // The flag that an error message blames.
        String flag = "--backup-url";
        try {
            Libraries libraries = Libraries.load();
            // A negative quota means that there is none. The upper limit keeps the sum below from
            // overflowing.
            long quotaBytes = Math.clamp(around.config().storage().quotaBytes(), 0, 1L << 50);
            FileTarget.Reserve reserve =
                    new FileTarget.Reserve(
                            List.of(around.dir().root(), around.dir().wal()),
                            quotaBytes + RESERVE_BYTES);
            Target target = BackupUrl.open(settings.url(), environment, libraries, reserve);
            parts.onClose("backup's target", target);
            flag = "--backup-key-file";
            Path keyFile = settings.keyFile();
            KeyFile keys = keyFile == null ? null : KeyFile.read(keyFile, libraries);
            return new Opened(
                    target,
                    folder -> new Archive(folder, libraries, keys),
                    target instanceof FileTarget
                            ? BackupSchedule.Pace.DIRECTORY
                            : BackupSchedule.Pace.BUCKET);
        } catch (IOException e) {
            throw new StartException(flag + ": " + Failures.text(e), e);
        }
    }
}
