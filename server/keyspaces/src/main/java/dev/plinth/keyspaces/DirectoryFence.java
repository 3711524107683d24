package dev.plinth.keyspaces;

import dev.plinth.server.observability.Log;
import dev.plinth.server.state.storage.MarkFile;
import java.io.IOException;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a mark file in the data directory for as long as the access policy refuses older members.
 * The file keeps etcd and Plinth up to 0.4.0 from starting on the directory. The other members
 * refuse such programs too, but that does not help if there are no other members, or if all are
 * replaced at once. Thread-safe.
 */
final class DirectoryFence implements AutoCloseable {
    private static final String TEXT =
            """
            This file keeps etcd and Plinth up to 0.4.0 from starting on this directory, because tenants
            of its keyspaces could then reach the main store. To allow that, run
              plinth ctl keyspace update main --older-members allow
            or delete this file while the member is stopped.\
            """;

    private final MarkFile mark;
    private final BooleanSupplier isWanted;
    private final Executor background;
    private final Log log;
    private final AtomicBoolean isUpdateQueued = new AtomicBoolean();

    /** Whether the mark file exists; null while that is unknown. */
    private volatile @Nullable Boolean markExists;

    // Guarded by this.
    private boolean hasLastUpdateFailed;
    private boolean isClosed;

    DirectoryFence(MarkFile mark, BooleanSupplier isWanted, Executor background, Log log) {
        this.mark = mark;
        this.isWanted = isWanted;
        this.background = background;
        this.log = log;
    }

    /**
     * Whether the file is known to be missing. At a start, that means that an older program may
     * have run here, or that the directory was restored.
     */
    synchronized boolean isMarkMissing() {
        try {
            return !mark.isSet();
        } catch (IOException _) {
            // The first call of reconcile() logs a warning about the file.
            return false;
        }
    }

    /**
     * Runs {@link #reconcile} in the background if the file must change. Call this after each
     * change of the catalog. It does not block.
     */
    void reconcileInBackground() {
        if (!isFileAsWanted() && !isUpdateQueued.getAndSet(true)) {
            try {
                background.execute(this::reconcile);
            } catch (RejectedExecutionException _) {
                // The member is stopping, and updates the file at its next start.
            }
        }
    }

    private boolean isFileAsWanted() {
        return Boolean.valueOf(isWanted.getAsBoolean()).equals(markExists);
    }

    /**
     * Creates or deletes the mark file, as the policy demands. A failure is logged and does not
     * stop the member, whose peers still keep older programs out.
     */
    synchronized void reconcile() {
        isUpdateQueued.set(false);
        try {
            while (!isClosed && !isFileAsWanted()) {
                boolean wanted = isWanted.getAsBoolean();
                markExists = null;
                if (!wanted) {
                    mark.clear();
                } else if (hasLastUpdateFailed || !mark.isSet()) {
                    // After a failure, the file is written again, because it may not be durable.
                    mark.set(TEXT);
                }
                markExists = wanted;
                hasLastUpdateFailed = false;
            }
        } catch (IOException e) {
            if (!hasLastUpdateFailed) {
                hasLastUpdateFailed = true;
                log.warn(
                        "cannot update the file that keeps older programs off the data directory",
                        "error",
                        String.valueOf(e.getMessage()));
            }
        }
    }

    @Override
    public synchronized void close() {
        isClosed = true;
    }
}
