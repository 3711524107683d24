package dev.plinth.server.backup;

import dev.plinth.server.backup.archive.Failures;
import dev.plinth.server.state.cluster.HistoryId;
import dev.plinth.server.state.origin.Origin;
import java.io.IOException;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;

/**
 * What a backup needs from its member: whether it leads, whether its keys can be trusted, and ways
 * to wait until it has caught up. Any thread.
 */
public interface BackupLeadership {
    /** Whether this member believes that it leads. */
    boolean leads();

    /** Whether a take-over can still fail, which would bring back the old process's flags. */
    default boolean isProvisional() {
        return false;
    }

    /** This member's raft term. If it has changed, another member may have led meanwhile. */
    long term();

    /** The cluster's ID, in hexadecimal. */
    String clusterId();

    /** Which log this member has. */
    Origin origin();

    /**
     * The history ID in this member's database; null if there is none. Waits for the apply loop.
     */
    @Nullable HistoryId historyId();

    /**
     * Sends a history ID through the log. The result completes when this member has applied it, and
     * fails if this member no longer leads in that term.
     */
    CompletableFuture<Void> proposeHistoryId(HistoryId id, long term);

    /** Whether the store has the alarm CORRUPT, for any member. */
    boolean hasCorruptAlarm();

    /** Whether the alarm CORRUPT says that this member may have wrong keys. */
    boolean mayHaveCorruptData();

    /**
     * Sends an entry that changes nothing through the log. The result completes when this member
     * has applied it, and so every write that any member had acknowledged before. It fails, at the
     * latest after the request timeout, if the cluster commits nothing.
     */
    CompletableFuture<Void> catchUp();

    /** Completes when this member has deleted the data of all compactions so far. */
    CompletableFuture<Void> finishCompactions();

    /** Waits for a future from this interface, and throws its failure as an {@code IOException}. */
    static void await(CompletableFuture<Void> result) throws IOException {
        try {
            result.join();
        } catch (CompletionException e) {
            throw new IOException(Failures.text(Objects.requireNonNullElse(e.getCause(), e)), e);
        }
    }
}
