package dev.plinth.server.sim.backup;

import static dev.plinth.server.sim.SimulationOptions.MILLI;
import static dev.plinth.server.sim.SimulationOptions.SECOND;

import dev.plinth.server.backup.Backup;
import dev.plinth.server.backup.BackupLeadership;
import dev.plinth.server.backup.BackupSchedule;
import dev.plinth.server.backup.BackupStatus;
import dev.plinth.server.backup.Journal;
import dev.plinth.server.backup.JournalFile;
import dev.plinth.server.backup.MemberLeadership;
import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.KeyFile;
import dev.plinth.server.backup.archive.Target;
import dev.plinth.server.boot.WholeMember;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.sim.CommittedLog;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.StoreModel;
import dev.plinth.server.sim.Timeline;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.SimulatedLibraries;
import dev.plinth.walio.io.Clock;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The continuous backup of the members' main store. The target has faults, wall clocks jump, and a
 * member may start with another key or none. At random moments, the revision that the leader
 * reports must be restorable. After a loss, the leader has the time of two checks to notice.
 */
public final class SimulatedBackups {
    private static final int ONE_RUN_IN = 3;
    private static final long STEP_NANOS_MAX = 60 * MILLI;

    /** Runs with keyspaces are longer, so all steps and faults are this many times rarer. */
    private static final int KEYSPACE_SLOWDOWN = 4;

    private static final long HOUR_MILLIS = 3_600_000;

    /** The backup of one process. */
    private final class Running implements Clock {
        private final SimulatedMember slot;
        private final int life;
        private final @Nullable KeyFile key = drawKey();
        private final BackupLeadership leadership;
        private final Backup backup;
        private @Nullable CompletableFuture<Void> announcement;
        private boolean isAnnounced;

        /** How much longer it must work undisturbed before it has surely noticed a loss. */
        private long graceNanos;

        Running(SimulatedMember slot) {
            WholeMember member = slot.up();
            this.slot = slot;
            this.life = slot.life();
            this.leadership = new MemberLeadership(member.opened());
            Journal journal =
                    new Journal(
                            member::backend,
                            member.store(),
                            this,
                            MemorySegment.ofArray(new byte[bufferBytes]));
            var _ =
                    new JournalFile(
                            journal,
                            member.backend(),
                            member.store().currentRevision(),
                            slot.disk(),
                            Path.of("/data/member"),
                            QuietLog.create());
            member.wrapApplier(journal::recordingApplier);
            Target view = target.view(() -> graceNanos = graceNanos > 0 ? noticeNanos() : 0);
            this.backup =
                    new Backup(
                            journal,
                            () -> new Archive(view, libraries, key),
                            schedule,
                            new Backup.MemberParts(
                                    leadership,
                                    member::backend,
                                    this,
                                    random,
                                    new Metrics(),
                                    QuietLog.create()));
            backup.warnIfTargetUnusable();
        }

        @Override
        public long monotonicNanos() {
            return slot.clock().monotonicNanos();
        }

        @Override
        public long wallMillis() {
            return slot.clock().wallMillis() + jumpMillis[slot.index()];
        }

        void stepLater() {
            long pause = MILLI + random.nextLong(slowdown * STEP_NANOS_MAX);
            time.after(pause, () -> slot.call(life, () -> step(pause)));
        }

        private void step(long pause) {
            if (isStopped) {
                return;
            }
            stepLater();
            announce();
            for (int steps = 1 + random.nextInt(3); steps > 0; steps--) {
                var _ = backup.upload();
                var _ = backup.maintain();
            }
            graceNanos = Math.max(0, graceNanos - pause);
            if (random.nextInt(12) == 0) {
                checkReport();
            }
        }

        /** Stands in for the entry with which a server publishes its name and URLs. */
        private void announce() {
            if (announcement == null || announcement.isCompletedExceptionally()) {
                announcement = leadership.catchUp();
            } else if (announcement.isDone() && !isAnnounced) {
                isAnnounced = true;
                backup.onMemberAnnounced();
            }
        }

        /** Returns the reported revision if it was checked; otherwise 0. */
        long checkReport() {
            BackupStatus status = backup.status();
            // A deposed leader cannot know yet what its successor has replaced.
            if (status.revision() == 0
                    || graceNanos > 0
                    || !committed.isNewestLeader(leadership.term())) {
                return 0;
            }
            check.require(slot.index(), status, new Archive(target.visible(), libraries, key));
            return status.revision();
        }

        boolean lacksKey() {
            return leadership.leads()
                    && backup.status().problems().stream()
                            .anyMatch(text -> text.contains("has no --backup-key-file"));
        }
    }

    private final Timeline time;
    private final CommittedLog committed;
    private final RandomGenerator random;
    private final SimulatedLibraries libraries = new SimulatedLibraries();
    private final BackupCheck check = BackupCheck.ofMainStore();
    private final List<KeyspaceBackups> ofKeyspaces = new ArrayList<>();
    private final List<Running> processes = new ArrayList<>();
    private final SimulatedTarget target;
    private final BackupSchedule schedule;
    private final boolean isUsed;
    private final int slowdown;
    private final int bufferBytes;
    private final long[] jumpMillis;

    /** 1 if no member has a key, 2 if all have the same, and more if they differ. */
    private final int keyKinds;

    private boolean isCalm;
    private boolean isStopped;

    /** For members without keyspaces, which have a backup in one run of three. */
    public SimulatedBackups(
            Timeline time,
            SimulationOptions options,
            SimulatedMember[] members,
            CommittedLog committed) {
        this(time, options, members, committed, options.seed() % ONE_RUN_IN == 0, false);
    }

    /**
     * For members whose processes also call {@link #ofKeyspaces}. All have the same key, or none.
     */
    public static SimulatedBackups withKeyspaces(
            Timeline time,
            SimulationOptions options,
            SimulatedMember[] members,
            CommittedLog committed,
            boolean isUsed) {
        return new SimulatedBackups(time, options, members, committed, isUsed, true);
    }

    private SimulatedBackups(
            Timeline time,
            SimulationOptions options,
            SimulatedMember[] members,
            CommittedLog committed,
            boolean isUsed,
            boolean hasKeyspaces) {
        this.time = time;
        this.committed = committed;
        this.random = SimulationOptions.generator(options.seed(), 700);
        this.isUsed = isUsed;
        this.slowdown = hasKeyspaces ? KEYSPACE_SLOWDOWN : 1;
        this.target = new SimulatedTarget(time, random, this::allowForLoss);
        this.bufferBytes = (8 << 10 << random.nextInt(6)) + 16 * options.longKeyBytes();
        this.jumpMillis = new long[members.length];
        this.keyKinds = 1 + random.nextInt(hasKeyspaces ? 2 : 4);
        this.schedule =
                new BackupSchedule(
                        (20 + random.nextInt(200)) * MILLI * slowdown,
                        random.nextBoolean()
                                ? HOUR_MILLIS
                                : (500L + random.nextInt(4000)) * slowdown,
                        random.nextBoolean() ? HOUR_MILLIS : random.nextInt(3000),
                        1 + random.nextInt(3),
                        (512 << random.nextInt(5)) + options.longKeyBytes(),
                        new BackupSchedule.Pace(
                                (200 + random.nextInt(800)) * MILLI * slowdown,
                                (100 + random.nextInt(200)) * MILLI * slowdown,
                                random.nextBoolean(),
                                3 + random.nextInt(10)));
        if (isUsed) {
            for (SimulatedMember member : members) {
                member.onStart(() -> started(member));
            }
            if (random.nextInt(6) != 0) {
                harmLater();
            }
            if (hasKeyspaces && random.nextInt(3) == 0) {
                target.forbidDeletions();
            }
        }
    }

    private void started(SimulatedMember member) {
        Running process = new Running(member);
        processes.add(process);
        member.onEnd(() -> processes.remove(process));
        process.stepLater();
    }

    /** Starts the backups of the keyspaces of a member. Call this while it starts. */
    public KeyspaceBackups ofKeyspaces(SimulatedMember member, KeyspaceBackups.Events process) {
        KeyspaceBackups backups =
                new KeyspaceBackups(
                        member,
                        process,
                        target,
                        folder -> new Archive(folder, libraries, drawKey()),
                        schedule,
                        random);
        ofKeyspaces.add(backups);
        member.onEnd(() -> ofKeyspaces.remove(backups));
        return backups;
    }

    /** What a tool would find of a keyspace now. */
    public Archive archiveOf(String keyspace) {
        return new Archive(new TargetFolder(target.visible(), ""), libraries, drawKey())
                .ofKeyspace(keyspace);
    }

    /** How often objects have disappeared from the target. */
    public int losses() {
        return target.losses();
    }

    /** Lets the target fail for a while, and lose objects that each keyspace needs. */
    public void hitAllKeyspaces(long nanos) {
        target.hitAllKeyspaces(nanos);
    }

    private @Nullable KeyFile drawKey() {
        int kind = keyKinds <= 2 ? keyKinds - 1 : random.nextBoolean() ? 1 : random.nextInt(3);
        return kind == 0 ? null : libraries.keyFile((byte) kind);
    }

    private long noticeNanos() {
        return 2 * schedule.pace().checkIntervalNanos() + 3 * STEP_NANOS_MAX * slowdown;
    }

    private void allowForLoss() {
        processes.forEach(process -> process.graceNanos = noticeNanos());
        ofKeyspaces.forEach(KeyspaceBackups::allowForLoss);
    }

    private void harmLater() {
        time.after(random.nextLong(3 * SECOND * slowdown), this::harm);
    }

    private void harm() {
        if (isCalm) {
            return;
        }
        if (random.nextInt(4) == 0) {
            int member = random.nextInt(jumpMillis.length);
            long far = random.nextBoolean() ? 10_000 : 10_000 * HOUR_MILLIS;
            jumpMillis[member] = random.nextInt(3) == 0 ? 0 : random.nextLong(-far, far);
            time.tell(() ->
                    "member %d: the clock is %d ms off".formatted(member, jumpMillis[member]));
        } else {
            target.harm();
        }
        harmLater();
    }

    /** Ends the faults. */
    public void calm() {
        isCalm = true;
        target.heal();
    }

    /** Whether the newest revision is reported and can be restored, or the leader has no key. */
    public boolean isUpToDate() {
        if (!isUsed) {
            return true;
        }
        for (Running process : processes) {
            long revision = process.slot.up().store().currentRevision();
            if (process.lacksKey()
                    || (process.backup.status().revision() == revision
                            && process.checkReport() == revision)) {
                return true;
            }
        }
        return false;
    }

    /** Ends the backups, whose heartbeats would keep the log growing. */
    public void stop() {
        isStopped = true;
    }

    /**
     * Compares all restores with the log, and returns their number.
     *
     * @param model has applied nothing yet
     */
    public int check(StoreModel model) {
        if (isUsed) {
            check.compareWith(committed, model);
        }
        return check.restores();
    }
}
