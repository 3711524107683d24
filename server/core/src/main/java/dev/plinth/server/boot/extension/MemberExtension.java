package dev.plinth.server.boot.extension;

import dev.plinth.server.lifecycle.StartException;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/**
 * A feature that attaches to a member. The member calls these methods in their order here. A
 * process may start several members, one after the other, and they share the extension.
 */
public interface MemberExtension {
    /**
     * No file is open yet. This may block for as long as it takes.
     *
     * @return what the member starts as; null leaves that to its files and flags
     */
    default @Nullable StartPlan plan(StartingMember member) throws StartException {
        return null;
    }

    /** The files are open. No entry is applied yet, and no other member has heard of this one. */
    default void opened(OpenedMember member) throws StartException {}

    /**
     * What this feature adds to one replica of a keyspace. Any thread, from {@link #opened} on. The
     * result hears that the replica is {@linkplain #announced} only once its keyspace is active.
     *
     * @return null for nothing
     */
    default @Nullable MemberExtension forKeyspace(KeyspaceHost keyspace) {
        return null;
    }

    /**
     * The services exist, and no port is served yet. Parts that are added now stop after the last
     * call has its result.
     */
    default void attach(RunningMember member) throws StartException {}

    /** The same for the member of the process, which has client ports, unlike a replica. */
    default void attach(RunningMember member, ClientPorts clients) throws StartException {
        attach(member);
    }

    /**
     * The member is about to take part in its cluster. Parts that are added now stop after the
     * client listeners, while the member can still read and write.
     */
    default void start(RunningMember member) throws StartException {}

    /** The cluster knows the member, which now begins to serve clients. Any thread. */
    default void announced() {}

    /** A number that grows while clients use keys that are not in the main store. Any thread. */
    default long operations() {
        return 0;
    }

    /**
     * The member must give up its leadership. Any thread; it must not block.
     *
     * @return the members that are known to be fit for it, within a fraction of a second
     */
    default CompletionStage<Set<Long>> fitToLead() {
        return CompletableFuture.completedStage(Set.of());
    }

    /**
     * The cluster has removed the member. Any thread; it must not block.
     *
     * @return whether the process should start another member instead of ending
     */
    default boolean removed() {
        return false;
    }

    /**
     * The member wants to stop. All of it keeps running until this returns.
     *
     * @param isSignalled false if the member stops by itself
     */
    default void stopping(boolean isSignalled) throws InterruptedException {}

    /**
     * The process is about to halt after a failure, and closes no part. Any thread; it must not
     * touch the store, and may wait only briefly.
     */
    default void halting() {}
}
