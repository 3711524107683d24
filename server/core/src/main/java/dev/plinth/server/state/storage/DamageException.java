package dev.plinth.server.state.storage;

import dev.plinth.mvcc.error.StoreCorruptedException;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.raft.RaftDecodeException;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.walio.WalException;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The member cannot start because its own files are damaged or incomplete. */
public final class DamageException extends StartException {
    private static final long serialVersionUID = 1L;

    public DamageException(String message) {
        super(message);
    }

    private DamageException(String message, Throwable cause) {
        super(message, cause);
    }

    /**
     * Creates the exception for a failed start: a {@code DamageException} if the cause is damage.
     */
    public static StartException forFailedStart(String message, Exception cause) {
        return isDamage(cause)
                ? new DamageException(message, cause)
                : new StartException(message, cause);
    }

    /**
     * Creates the exception for a database that is older than the log needs it to be. That happens
     * if its newest meta page is damaged, so that the previous one is used. The cause lets {@link
     * #findDatabaseDamage} recognize it.
     */
    static DamageException ofOutdatedDatabase(String message) {
        return new DamageException(message, new StoreCorruptedException(message));
    }

    /**
     * Searches a failure, its causes and its suppressed exceptions for damage to the database.
     * Returns the message of that error, or null if there is none. Damage to the log does not
     * count. This decides whether a repeated start waits instead of exiting, and whether a replica
     * has stopped because of damage.
     */
    public static @Nullable String findDatabaseDamage(Throwable failure) {
        if (isDatabaseDamage(failure)) {
            return failure.getMessage();
        }
        return Stream.concat(
                        Stream.ofNullable(failure.getCause()), Stream.of(failure.getSuppressed()))
                .map(DamageException::findDatabaseDamage)
                .filter(Objects::nonNull)
                .findFirst()
                .orElse(null);
    }

    /**
     * Whether the database or the log is the problem, and not the machine, the flags or another
     * process. This decides whether a repair can help. It does not look at the failure's causes.
     */
    public static boolean isDamage(Exception failure) {
        return switch (failure) {
            case RaftDecodeException _, DamageException _ -> true;
            case WalException e ->
                    e.kind() != WalException.Kind.LOCKED
                            && e.kind() != WalException.Kind.ALREADY_EXISTS;
            default -> isDatabaseDamage(failure);
        };
    }

    private static boolean isDatabaseDamage(Throwable failure) {
        return failure instanceof DatabaseException.Corrupted
                || failure instanceof DatabaseException.Invalid
                || failure instanceof DatabaseException.ChecksumMismatch
                || failure instanceof DatabaseException.VersionMismatch
                || failure instanceof StoreCorruptedException;
    }
}
