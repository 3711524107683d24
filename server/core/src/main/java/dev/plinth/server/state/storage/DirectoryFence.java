package dev.plinth.server.state.storage;

import static java.util.stream.Collectors.joining;

import dev.plinth.server.observability.Log;
import java.io.IOException;
import java.util.EnumSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a mark file in the data directory for as long as etcd and Plinth up to 0.4.0 must not start
 * on it. The other members guard against such programs too, but that does not help if there are no
 * other members, or if all are replaced at once. Thread-safe.
 */
public final class DirectoryFence implements AutoCloseable {
    /** Why the file exists. It has a paragraph for each reason. */
    public enum Reason {
        TENANTS(
                """
                This file keeps etcd and Plinth up to 0.4.0 from starting on this directory, because tenants
                of its keyspaces could then reach the main store. To allow that, run
                  plinth ctl keyspace update main --older-members allow
                or delete this file while the member is stopped.\
                """),

        PREFIX_QUOTAS(
                """
                This file keeps etcd from starting on this directory, because etcd would carry out the writes
                that prefix quotas have refused. To allow etcd, start Plinth again, and run
                  plinth ctl del --prefix /plinth/quota/
                The member then deletes this file. Plinth up to 0.4.0 needs only that you delete it.\
                """);

        private final String text;

        Reason(String text) {
            this.text = text;
        }
    }

    private final MarkFile mark;
    private final Executor background;
    private final Log log;
    private final Map<Reason, BooleanSupplier> conditions = new ConcurrentHashMap<>();
    private final AtomicBoolean isUpdateQueued = new AtomicBoolean();

    /** The reasons in the file when this member started; null until the file has been read. */
    private volatile @Nullable Set<Reason> reasonsAtStart;

    /** The reasons in the file; null while they are unknown. */
    private volatile @Nullable Set<Reason> storedReasons;

    // Guarded by this.
    private boolean hasLastUpdateFailed;
    private boolean isClosed;

    /** Creates a fence that does not touch the file until it is used. */
    public DirectoryFence(MarkFile mark, Executor background, Log log) {
        this.mark = mark;
        this.background = background;
        this.log = log;
    }

    /** Whether the file had this reason when the member started, or could not be read. */
    public boolean hadAtStart(Reason reason) {
        Set<Reason> known = reasonsAtStart;
        return (known != null ? known : readOnce()).contains(reason);
    }

    private synchronized Set<Reason> readOnce() {
        Set<Reason> reasons = reasonsAtStart;
        if (reasons == null) {
            try {
                reasons = mark.isSet() ? parse(mark.text()) : Set.of();
                storedReasons = reasons;
            } catch (IOException _) {
                // The next update writes the file again, or logs a warning.
                reasons = EnumSet.allOf(Reason.class);
            }
            reasonsAtStart = reasons;
        }
        return reasons;
    }

    /** Returns the reasons in a mark file's text. An unknown text counts as one about tenants. */
    public static Set<Reason> parse(String text) {
        if (text.strip().equals(Reason.PREFIX_QUOTAS.text)) {
            return Set.of(Reason.PREFIX_QUOTAS);
        }
        return text.contains(Reason.PREFIX_QUOTAS.text)
                ? EnumSet.allOf(Reason.class)
                : Set.of(Reason.TENANTS);
    }

    /**
     * Says when a reason holds, and updates the file. Until this call, the reason stays as it was
     * at the start.
     *
     * @param condition must not block
     */
    public void keepWhile(Reason reason, BooleanSupplier condition) {
        var _ = readOnce();
        conditions.put(reason, condition);
        reconcile();
    }

    /**
     * Updates the file in the background if it must change. Call this whenever a condition may have
     * changed. It does not block.
     */
    public void reconcileInBackground() {
        if (!isFileAsWanted() && !isUpdateQueued.getAndSet(true)) {
            try {
                background.execute(this::reconcile);
            } catch (RejectedExecutionException _) {
                // The member is stopping, and close() updates the file.
            }
        }
    }

    private boolean isFileAsWanted() {
        return conditions.isEmpty() || wantedReasons().equals(storedReasons);
    }

    private Set<Reason> wantedReasons() {
        Set<Reason> wanted = EnumSet.noneOf(Reason.class);
        for (Reason reason : Reason.values()) {
            BooleanSupplier condition = conditions.get(reason);
            if (condition == null ? hadAtStart(reason) : condition.getAsBoolean()) {
                wanted.add(reason);
            }
        }
        return wanted;
    }

    /** A failure is logged and does not stop the member, whose peers still guard against etcd. */
    private synchronized void reconcile() {
        isUpdateQueued.set(false);
        try {
            while (!isClosed && !isFileAsWanted()) {
                Set<Reason> wanted = wantedReasons();
                // After a failure, the file is written again, because it may not be durable.
                storedReasons = null;
                if (wanted.isEmpty()) {
                    mark.clear();
                } else {
                    mark.set(wanted.stream().map(each -> each.text).collect(joining("\n\n")));
                }
                storedReasons = wanted;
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

    /** Updates the file for the last time. */
    @Override
    public synchronized void close() {
        reconcile();
        isClosed = true;
    }
}
