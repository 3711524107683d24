package dev.plinth.server.backup;

import com.google.common.util.concurrent.Uninterruptibles;
import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.BackupUrl;
import dev.plinth.server.backup.archive.Failures;
import dev.plinth.server.backup.archive.FileTarget;
import dev.plinth.server.backup.archive.KeyFile;
import dev.plinth.server.backup.archive.Libraries;
import dev.plinth.server.backup.archive.Target;
import dev.plinth.server.backup.ownership.KeyRequirement;
import dev.plinth.server.backup.restore.TenantWarning;
import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.boot.extension.KeyspaceHost;
import dev.plinth.server.boot.extension.MemberExtension;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.boot.extension.RunningMember;
import dev.plinth.server.config.BackupConfig;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.consensus.Consensus;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.storage.StoredMember;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Sets up and starts the backups of a member's main store and keyspaces, if the flags ask for them.
 * It adds the calls of {@code plinth ctl backup} even if there is no backup.
 */
final class BackupExtension implements MemberExtension {

    /**
     * The space, in addition to the quota, that a backup leaves free on the member's own disk. It
     * is for the log, and for the writes until an alarm stops them.
     */
    private static final long RESERVE_BYTES = 512L << 20;

    /** How long a shutdown waits for the last upload. */
    static final Duration STOP_WAIT = Duration.ofSeconds(4);

    /**
     * The same if another member follows on these files, as in a take-over. Clients wait meanwhile,
     * and the next member uploads the rest from the journal's file.
     */
    private static final Duration RESTART_WAIT = Duration.ofMillis(300);

    private static final Duration FOLDER_CHECK_WAIT = Duration.ofSeconds(2);

    private record OpenedTarget(
            Target target, Function<Target, Archive> archiveFactory, BackupSchedule.Pace pace) {}

    private final BackupConfig settings;
    private final Map<String, String> environment;

    /** Null if there is no backup. All members of the process use it. */
    private volatile @Nullable OpenedTarget openedTarget;

    /** How long the current member's stop waits for the target. */
    private volatile Duration stopWait = STOP_WAIT;

    /** The backup of the current member. A process may run several members, one after the other. */
    private volatile @Nullable Backup backup;

    private volatile Runnable tenantCheck = () -> {};

    // The backups of the current member's keyspaces use one SharedBackups. The first keyspace
    // creates it with the factory. The factory is null if there is no backup. Guarded by this.
    private @Nullable Supplier<SharedBackups> sharedFactory;
    private @Nullable SharedBackups shared;

    BackupExtension(BackupConfig settings, Map<String, String> environment) {
        this.settings = settings;
        this.environment = environment;
    }

    /** Makes the member record its changes in a journal, from which the leader uploads them. */
    @Override
    public void opened(OpenedMember member) throws StartException {
        if (!settings.isOn()) {
            return;
        }
        MemberContext context = member.context();
        RunningParts parts = member.parts();
        OpenedTarget opened = Objects.requireNonNull(openedTarget);
        tenantCheck =
                () ->
                        TenantWarning.check(
                                opened.archiveFactory().apply(opened.target()),
                                member.backend().get(),
                                context.log());
        Arena arena = Arena.ofShared();
        parts.onClose("backup's journal", arena);
        Journal journal =
                new Journal(
                        member.backend(),
                        member.store(),
                        context.clock(),
                        arena.allocate(settings.bufferBytes()));
        backup =
                new Backup(
                        journal,
                        () -> opened.archiveFactory().apply(opened.target()),
                        BackupSchedule.of(settings, opened.pace()),
                        startRecording(member, journal, new SecureRandom()));
        resetSharedBackups(() ->
                new SharedBackups(
                        new MemberLeadership(member),
                        settings,
                        opened.target(),
                        opened.archiveFactory(),
                        opened.pace(),
                        context.clock(),
                        context.metrics()));
        parts.onClose("backups of keyspaces", () -> resetSharedBackups(null));
    }

    /**
     * Fills a journal from its file, and lets it record a store's entries from now on. Returns what
     * a {@link Backup} needs from that store's member.
     */
    static Backup.MemberParts startRecording(
            OpenedMember member, Journal journal, RandomGenerator random) {
        MemberContext context = member.context();
        member.parts()
                .onClose(
                        "backup's journal file",
                        new JournalFile(
                                journal,
                                member.backend().get(),
                                member.store().currentRevision(),
                                context.disk(),
                                context.dir().member(),
                                context.log()));
        Consensus consensus = member.consensus();
        consensus.applyWith(journal.recordingApplier(member.applier()));
        return new Backup.MemberParts(
                new MemberLeadership(member),
                member.backend(),
                context.clock(),
                random,
                context.metrics(),
                context.log());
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
            BackupThreads threads = new BackupThreads(current, member.opened().context().log());
            threads.start();
            member.opened().parts().onClose("backup", () -> threads.stop(stopWait));
        }
    }

    @Override
    public void announced() {
        Backup current = backup;
        if (current != null) {
            current.onMemberAnnounced();
            tenantCheck.run();
        }
    }

    @Override
    public synchronized void stopping(boolean isSignalled) {
        stopWait = isSignalled ? STOP_WAIT : RESTART_WAIT;
        if (shared != null) {
            shared.limitStopWait(stopWait);
        }
    }

    @Override
    public void release() {
        OpenedTarget opened = openedTarget;
        if (opened != null) {
            opened.target().close();
        }
    }

    /** Opens the target without contacting it, and reads the keys. */
    @Override
    public void check(ServerConfig config) throws StartException {
        if (!settings.isOn()) {
            return;
        }
        String flagToBlame = "--backup-url";
        try {
            Libraries libraries = Libraries.load();
            flagToBlame = "--backup-key-file";
            Path keyFile = settings.keyFile();
            KeyFile keys = keyFile == null ? null : KeyFile.read(keyFile, libraries);
            flagToBlame = "--backup-url";
            Path dataDir = config.identity().dataDir();
            // A negative quota means that there is none. The upper limit keeps the sum below from
            // overflowing.
            long quotaBytes = Math.clamp(config.storage().quotaBytes(), 0, 1L << 50);
            FileTarget.Reserve reserve =
                    new FileTarget.Reserve(
                            List.of(
                                    dataDir,
                                    Objects.requireNonNullElse(
                                            config.identity().walDir(), dataDir)),
                            quotaBytes + RESERVE_BYTES);
            Target target = BackupUrl.open(settings.url(), environment, libraries, reserve);
            openedTarget =
                    new OpenedTarget(
                            target,
                            folder -> new Archive(folder, libraries, keys),
                            target instanceof FileTarget
                                    ? BackupSchedule.Pace.DIRECTORY
                                    : BackupSchedule.Pace.BUCKET);
        } catch (IOException e) {
            throw new StartException(flagToBlame + ": " + Failures.text(e), e);
        }
    }

    @Override
    public void checkStrictly(@Nullable StoredMember stored, Log log) throws StartException {
        OpenedTarget opened = openedTarget;
        if (opened != null && opened.target() instanceof FileTarget folder) {
            Archive archive = opened.archiveFactory().apply(folder);
            // A file system on the network may hang.
            FutureTask<@Nullable String> look =
                    new FutureTask<>(() -> whyUploadsWouldFail(folder, archive, stored));
            Thread.ofPlatform().name("backup-check").daemon().start(look);
            try {
                String obstacle = Uninterruptibles.getUninterruptibly(look, FOLDER_CHECK_WAIT);
                if (obstacle != null) {
                    throw new StartException("--backup-url: " + obstacle);
                }
            } catch (TimeoutException e) {
                log.warn("the backup's directory does not respond, so it is not checked");
            } catch (ExecutionException e) {
                throw new StartException("--backup-url: " + e.getMessage(), e);
            }
        }
    }

    private static @Nullable String whyUploadsWouldFail(
            FileTarget folder, Archive archive, @Nullable StoredMember stored) {
        try {
            folder.requireWritable();
            if (stored != null && archive.keyId().isEmpty()) {
                String clusterId = MemberIds.text(stored.identity().clusterId());
                new KeyRequirement().check(archive, clusterId, stored.historyId());
            }
            return null;
        } catch (IOException e) {
            return Failures.text(e);
        }
    }
}
