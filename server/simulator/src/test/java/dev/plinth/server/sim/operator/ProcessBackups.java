package dev.plinth.server.sim.operator;

import static dev.plinth.server.sim.SimulationOptions.MILLI;

import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.server.backup.Backup;
import dev.plinth.server.backup.BackupParts;
import dev.plinth.server.backup.BackupSchedule;
import dev.plinth.server.backup.BackupStatus;
import dev.plinth.server.backup.MemberLeadership;
import dev.plinth.server.backup.SharedBackups;
import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.Target;
import dev.plinth.server.boot.extension.MemberExtension;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.config.BackupConfig;
import org.jspecify.annotations.Nullable;

/** The backups of one process's stores, wired as in {@code BackupExtension}, at a server's pace. */
final class ProcessBackups {
    private static final long STEP_NANOS = 200 * MILLI;
    private static final int STEPS_AT_ONCE = 20;

    private final MemberProcess process;
    private final OpenedMember member;
    private final BackupConfig config;
    private @Nullable Backup backup;
    private @Nullable SharedBackups shared;

    ProcessBackups(MemberProcess process, OpenedMember member) {
        this.process = process;
        this.member = member;
        config = member.context().config().backup();
        if (config.isOn()) {
            backup = BackupParts.ofMainStore(member, () -> archive(target()), process.random);
        }
    }

    private Target target() {
        return process.world.tools.target(config.url());
    }

    private Archive archive(Target folder) {
        return process.world.tools.archive(folder, config.keyFile());
    }

    void start() {
        Backup main = backup;
        if (main == null) {
            return;
        }
        main.warnIfTargetUnusable();
        process.after(STEP_NANOS, () -> step(main));
        member.parts()
                .onClose(
                        "backup",
                        () -> {
                            if (process.isAlive()) {
                                var _ = main.beginStop();
                                main.stop();
                            }
                        });
    }

    void announced() {
        if (backup != null) {
            backup.onMemberAnnounced();
        }
    }

    private void step(Backup main) {
        boolean hasWorked = true;
        for (int i = 0; i < STEPS_AT_ONCE && hasWorked; i++) {
            hasWorked = main.upload();
            hasWorked |= main.maintain();
        }
        process.after(STEP_NANOS, () -> step(main));
    }

    /** What the backup adds to a replica; null without a backup. */
    @Nullable MemberExtension forKeyspace(String name) {
        if (!config.isOn()) {
            return null;
        }
        if (shared == null) {
            shared =
                    new SharedBackups(
                            new MemberLeadership(member),
                            config,
                            target(),
                            this::archive,
                            BackupSchedule.Pace.DIRECTORY,
                            process.machine.clock,
                            member.context().metrics(),
                            new EventThreads(process),
                            process.random);
        }
        return shared.forKeyspace(name);
    }

    /** Call this after the replicas have stopped. */
    void closeKeyspaces() {
        if (shared != null) {
            shared.close();
        }
    }

    BackupConfig config() {
        return config;
    }

    /** What {@code ctl backup status} shows for a store; null unless this member backs it up. */
    @Nullable BackupStatus status(String store) {
        if (backup == null || process.store(store) == null) {
            return null;
        }
        BackupStatus status =
                store.equals(Catalog.MAIN)
                        ? backup.status()
                        : process.keyspaces().backupStatus(store);
        return status != null && status.isInCharge() ? status : null;
    }
}
