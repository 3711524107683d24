package dev.plinth.mvcc.backend;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The schema version of a database file. Files of etcd 3.5 do not store it; later versions do, in
 * {@link MetaKeys#storageVersion}. That is the only difference between them. This class also
 * detects a database's version, and migrates the database to another one.
 *
 * @param major 3
 * @param minor 5, 6 or 7
 */
public record StorageVersion(int major, int minor) implements Comparable<StorageVersion> {
    public static final StorageVersion V3_5 = new StorageVersion(3, 5);
    public static final StorageVersion V3_6 = new StorageVersion(3, 6);
    public static final StorageVersion V3_7 = new StorageVersion(3, 7);

    private static final Pattern VERSION_PATTERN =
            Pattern.compile("(\\d{1,4})\\.(\\d{1,4})\\.\\d{1,9}.*");

    /** The migration is not possible. Nothing was changed. */
    public static final class MigrationException extends Exception {
        MigrationException(String message) {
            super(message);
        }
    }

    /**
     * Determines the version of a database. A file without a readable version counts as 3.5 if it
     * has a raft term, which etcd stores since 3.5. With neither, the result is empty.
     */
    public static Optional<StorageVersion> detect(Backend backend) {
        byte[] storedText = backend.get(SchemaBucket.META, MetaKeys.storageVersion());
        if (storedText != null) {
            Matcher matcher = VERSION_PATTERN.matcher(new String(storedText, US_ASCII));
            if (matcher.matches()) {
                return Optional.of(
                        new StorageVersion(
                                Integer.parseInt(matcher.group(1)),
                                Integer.parseInt(matcher.group(2))));
            }
        }
        return backend.consistentTerm() == 0 ? Optional.empty() : Optional.of(V3_5);
    }

    /**
     * Migrates a database to another version, which only changes the stored version. Call this on
     * the thread that applies log entries.
     *
     * @param requiredByLog the lowest version that can read all entries in the log
     * @throws MigrationException if the current version is unknown, the target is not supported, or
     *     a downgrade's target cannot read all entries in the log
     */
    public static void migrate(Backend backend, StorageVersion target, StorageVersion requiredByLog)
            throws MigrationException {
        StorageVersion present =
                detect(backend)
                        .orElseThrow(() ->
                                new MigrationException(
                                        "cannot detect storage schema version: missing"
                                                + " term information"));
        if (present.equals(target)) {
            return;
        }
        if (present.major != target.major) {
            throw new MigrationException("changing major storage version is not supported");
        }
        requireSupported(present);
        requireSupported(target);
        if (target.compareTo(present) < 0 && target.compareTo(requiredByLog) < 0) {
            throw new MigrationException(
                    ("cannot downgrade storage, WAL contains newer entries, as the target version"
                                    + " (%s) is lower than the version (%s) detected from WAL logs")
                            .formatted(target, requiredByLog));
        }
        backend.beginMaintenance(); // takes the lock that changes of the backend need
        try {
            if (target.equals(V3_5)) {
                backend.delete(SchemaBucket.META, MetaKeys.storageVersion());
            } else {
                backend.put(
                        SchemaBucket.META,
                        MetaKeys.storageVersion(),
                        target.toString().getBytes(US_ASCII));
            }
        } finally {
            backend.endMaintenance();
        }
    }

    private static void requireSupported(StorageVersion version) throws MigrationException {
        if (version.compareTo(V3_5) < 0 || version.compareTo(V3_7) > 0) {
            throw new MigrationException("version \"%s\" is not supported".formatted(version));
        }
    }

    @Override
    public int compareTo(StorageVersion other) {
        return major != other.major
                ? Integer.compare(major, other.major)
                : Integer.compare(minor, other.minor);
    }

    @Override
    public String toString() {
        return major + "." + minor + ".0";
    }
}
