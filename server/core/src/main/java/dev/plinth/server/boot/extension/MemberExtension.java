package dev.plinth.server.boot.extension;

import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.storage.StoredMember;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/**
 * An optional feature that attaches to a member, such as the backup or the audit log. The member
 * calls these methods in the order in which they are declared. A process may start several members,
 * one after the other, and they share the extension.
 */
public interface MemberExtension {
    /**
     * Called once in a process, before anything is stopped or written. Reads and checks all that
     * the flags name, and keeps it for every member of this process. It must change nothing, and
     * wait for no other machine.
     */
    default void check(ServerConfig config) throws StartException {}

    /**
     * Called by {@code --check} and before a take-over. Fails for what an ordinary start only warns
     * of, because the old process may do better. It must change nothing, and must not wait long.
     *
     * @param stored what the member's files say; null if there are none, or they cannot be read
     */
    default void checkStrictly(@Nullable StoredMember stored, Log log) throws StartException {}

    /**
     * Called before any file is opened. This may block for as long as it takes.
     *
     * @return how the member is to start; null lets its files and flags decide
     */
    default @Nullable StartPlan plan(StartingMember member) throws StartException {
        return null;
    }

    /**
     * Called when the files are open. No entry is applied yet, and no other member has heard of
     * this one.
     */
    default void opened(OpenedMember member) throws StartException {}

    /**
     * Returns the extension that this feature adds to one replica of a keyspace. Any thread, from
     * {@link #opened} on. The result's {@link #announced} is called only once its keyspace is
     * active.
     *
     * @return null if this feature adds nothing to keyspaces
     */
    default @Nullable MemberExtension forKeyspace(KeyspaceHost keyspace) {
        return null;
    }

    /**
     * Called when the services exist, and no port is served yet. What the extension adds to {@link
     * OpenedMember#parts} now is stopped after the last client call has its result.
     */
    default void attach(RunningMember member) throws StartException {}

    /**
     * Called instead of the method above for the main store, which has client ports. The replica of
     * a keyspace has none. The default ignores the ports.
     */
    default void attach(RunningMember member, ClientPorts clients) throws StartException {
        attach(member);
    }

    /**
     * Called when the member is about to take part in its cluster. What the extension adds to
     * {@link OpenedMember#parts} now is stopped after the client listeners, while the member can
     * still read and write.
     */
    default void start(RunningMember member) throws StartException {}

    /** Called when the cluster knows the member, which now begins to serve clients. Any thread. */
    default void announced() {}

    /**
     * Counts the clients' operations in stores other than the main store, to show whether they are
     * in use. Any thread.
     */
    default long operationCount() {
        return 0;
    }

    /** The states of the stores that this extension adds. Any thread, from {@link #start} on. */
    default StoreStates storeStates() {
        return StoreStates.NONE;
    }

    /**
     * Called when the member must give up its leadership. Any thread; it must not block.
     *
     * @return the IDs of the members that are known to be fit to lead. It must complete within a
     *     fraction of a second
     */
    default CompletionStage<Set<Long>> membersFitToLead() {
        return CompletableFuture.completedStage(Set.of());
    }

    /**
     * Called when the cluster has removed the member. Any thread; it must not block.
     *
     * @return whether the process should start a new member instead of ending
     */
    default boolean onRemoved() {
        return false;
    }

    /**
     * Called when the member is about to stop. All its parts keep running until this returns.
     *
     * @param isSignalled false if the member stops by itself
     */
    default void stopping(boolean isSignalled) throws InterruptedException {}

    /**
     * Called when the process is about to halt after a failure, and closes no part. Any thread; it
     * must not touch the store, and may wait only briefly.
     */
    default void halting() {}

    /** Frees what is kept for later members, when none will start. An ending process skips this. */
    default void release() {}
}
