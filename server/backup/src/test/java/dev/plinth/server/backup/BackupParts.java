package dev.plinth.server.backup;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.config.BackupConfig;
import java.lang.foreign.MemorySegment;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;

/** Gives the simulator a backup as {@link BackupExtension} makes it, but without threads. */
public final class BackupParts {
    private BackupParts() {}

    /** Lets a member record its changes, and returns the backup that its flags ask for. */
    public static Backup ofMainStore(
            OpenedMember member, Supplier<Archive> archives, RandomGenerator random) {
        BackupConfig settings = member.context().config().backup();
        Journal journal =
                new Journal(
                        member.backend(),
                        member.store(),
                        member.context().clock(),
                        MemorySegment.ofArray(new byte[(int) settings.bufferBytes()]));
        return new Backup(
                journal,
                archives,
                BackupSchedule.of(settings, BackupSchedule.Pace.DIRECTORY),
                BackupExtension.startRecording(member, journal, random));
    }
}
