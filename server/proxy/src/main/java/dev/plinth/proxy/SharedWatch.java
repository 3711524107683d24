package dev.plinth.proxy;

import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import java.util.LinkedHashSet;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A watch that the gRPC proxy has opened at the cluster, and the clients' watches that get their
 * events from it. Call its methods only with the lock of {@link WatchProxy}.
 */
final class SharedWatch {
    private final WatchCreateRequest interest;
    private final Set<ClientWatch> receivers = new LinkedHashSet<>();
    private @Nullable WatchUpstream upstream;
    private long id;

    /** The first revision whose events the cluster may still send. */
    private long nextRevision;

    /**
     * Whether the watch has caught up with the store once, and so gets new events as they happen.
     */
    private boolean isCurrent;

    private boolean isCreated;

    private long createdAtRevision;

    /**
     * How many of the next progress responses may answer requests that were sent before this watch
     * was requested.
     */
    private int olderProgressResponses;

    /**
     * @param interest a result of {@link #interestOf}
     */
    SharedWatch(WatchCreateRequest interest) {
        this.interest = interest;
    }

    /**
     * Returns the part of a request that must be equal for two watches to be shared. It always asks
     * for progress notifications, which {@link ClientWatch} passes on only to clients that want
     * them. If it asks for previous values, it also allows fragments, since a member may lack the
     * memory for a whole revision.
     */
    static WatchCreateRequest interestOf(WatchCreateRequest request) {
        return request.toBuilder()
                .clearWatchId()
                .clearStartRevision()
                .setFragment(request.getPrevKv())
                .setProgressNotify(true)
                .build();
    }

    WatchCreateRequest interest() {
        return interest;
    }

    /**
     * Assigns the watch to a stream, just before it is requested there.
     *
     * @param openProgressRequests progress requests on that stream that have no response yet
     */
    void placeOn(WatchUpstream newUpstream, long newId, int openProgressRequests) {
        upstream = newUpstream;
        id = newId;
        olderProgressResponses = openProgressRequests;
    }

    /** Notes that the member has created the watch at this revision of its store. */
    void created(long storeRevision) {
        isCreated = true;
        createdAtRevision = storeRevision;
    }

    /**
     * Whether a response to a progress request also holds for this watch. It does not if the member
     * may have sent it before it created the watch, because the watch may still have older events
     * to come. This method counts such responses, so call it exactly once for each response.
     */
    boolean isCoveredByProgress(long storeRevision) {
        if (isCreated
                && (isCurrent
                        || olderProgressResponses == 0
                        || storeRevision > createdAtRevision)) {
            return true;
        }
        olderProgressResponses = Math.max(0, olderProgressResponses - 1);
        return false;
    }

    WatchUpstream upstream() {
        return Objects.requireNonNull(upstream);
    }

    long id() {
        return id;
    }

    Set<ClientWatch> receivers() {
        return receivers;
    }

    void add(ClientWatch watch) {
        receivers.add(watch);
        watch.setSource(this);
    }

    /**
     * Notes how far the cluster has sent this watch's events.
     *
     * @param newNext the first revision whose events may follow
     * @param storeRevision the member's revision when it sent the response
     */
    void advance(long newNext, long storeRevision) {
        nextRevision = Math.max(nextRevision, newNext);
        isCurrent |= nextRevision > storeRevision;
    }

    /**
     * Whether the clients of a newer watch can move here without missing events, and without
     * waiting until this watch has caught up. A paced watch, which is read at the speed of its one
     * slow client, takes no other clients.
     */
    boolean canTake(SharedWatch newer) {
        return isCurrent
                && !upstream().isPaced()
                && newer.receivers.stream().allMatch(watch -> nextRevision <= watch.next());
    }
}
