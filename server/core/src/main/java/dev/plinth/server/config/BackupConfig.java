package dev.plinth.server.config;

import static dev.plinth.server.config.ConfigException.refuseIf;

import dev.plinth.server.memory.MemoryPlan;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * The settings of the continuous backup, from the {@code --backup-} flags.
 *
 * @param url empty for no backup; the other values are then unchecked
 * @param keyFile null if the backup is not encrypted
 * @param bufferBytes memory for changes that are not uploaded yet
 * @param intervalNanos the time between two uploads of changes
 * @param copyIntervalNanos the time between two full copies of the database
 * @param retentionCount how many full copies to keep, however old they are
 */
public record BackupConfig(
        String url,
        @Nullable Path keyFile,
        long bufferBytes,
        long intervalNanos,
        long copyIntervalNanos,
        long retentionNanos,
        long retentionCount) {
    private static final String FILE_SCHEME = "file://";
    private static final long BUFFER_BYTES_MIN = 64 << 10;
    private static final long BUFFER_BYTES_MAX = 4L << 30;
    private static final long INTERVAL_NANOS_MIN = 1_000_000;

    static BackupConfig of(FlagValues flags) {
        return new BackupConfig(
                flags.text("backup-url"),
                flags.path("backup-key-file"),
                bufferBytesOf(flags),
                flags.nanos("backup-interval"),
                flags.nanos("backup-copy-interval"),
                flags.nanos("backup-retention"),
                flags.number("backup-retention-count"));
    }

    private static long bufferBytesOf(FlagValues flags) {
        long bytes = flags.number("backup-buffer-bytes");
        return flags.isGiven("backup-buffer-bytes")
                ? bytes
                : Math.min(bytes, MemoryPlan.ofProcess().backupBufferBytesMax());
    }

    public boolean isOn() {
        return !url.isEmpty();
    }

    /** Returns these settings with the backup switched off. */
    BackupConfig off() {
        return new BackupConfig(
                /* url= */ "",
                keyFile,
                bufferBytes,
                intervalNanos,
                copyIntervalNanos,
                retentionNanos,
                retentionCount);
    }

    void check() throws ConfigException {
        if (url.regionMatches(/* ignoreCase= */ true, 0, FILE_SCHEME, 0, FILE_SCHEME.length())) {
            PathEncoding.checkEscapes("backup-url", url.substring(FILE_SCHEME.length()));
        }
        refuseIf(
                bufferBytes < BUFFER_BYTES_MIN || bufferBytes > BUFFER_BYTES_MAX,
                "--backup-buffer-bytes must be between "
                        + BUFFER_BYTES_MIN
                        + " and "
                        + BUFFER_BYTES_MAX);
        refuseIf(intervalNanos < INTERVAL_NANOS_MIN, "--backup-interval must be at least 1ms");
        refuseIf(
                copyIntervalNanos < INTERVAL_NANOS_MIN,
                "--backup-copy-interval must be at least 1ms");
        refuseIf(retentionNanos < 0, "--backup-retention must not be negative");
        refuseIf(retentionCount < 1, "--backup-retention-count must be at least 1");
    }
}
