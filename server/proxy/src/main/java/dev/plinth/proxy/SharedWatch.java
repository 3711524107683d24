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
    private final WatchCreateRequest sharingKey;
    private final Set<ClientWatch> receivers = new LinkedHashSet<>();
    private @Nullable WatchUpstream upstream;
    private long id;

    /** The first revision whose events the cluster may still send. */
    private long nextRevision;

    /**
     * Whether the watch has caught up with the store once, and so gets new events as they happen.
     */
    private boolean hasCaughtUp;

    private boolean isCreated;

    private long createdAtRevision;

    /** How many progress requests were sent before this watch, and may still get a response. */
    private int earlierProgressRequests;

    /**
     * @param sharingKey a result of {@link #sharingKeyOf}
     */
    SharedWatch(WatchCreateRequest sharingKey) {
        this.sharingKey = sharingKey;
    }

    /**
     * Returns the part of a request that must be equal for two watches to be shared. The result
     * always asks for progress notifications, which {@link ClientWatch} passes on only to clients
     * that want them. It also allows fragments. A member may lack the memory for a whole revision,
     * and the proxy can drop the fragments of one watch without ending their stream.
     */
    static WatchCreateRequest sharingKeyOf(WatchCreateRequest request) {
        return request.toBuilder()
                .clearWatchId()
                .clearStartRevision()
                .setFragment(true)
                .setProgressNotify(true)
                .build();
    }

    WatchCreateRequest sharingKey() {
        return sharingKey;
    }

    /**
     * Assigns the watch to a stream, just before it is requested there.
     *
     * @param openProgressRequests progress requests on that stream that have no response yet
     */
    void assignTo(WatchUpstream newUpstream, long newId, int openProgressRequests) {
        upstream = newUpstream;
        id = newId;
        earlierProgressRequests = openProgressRequests;
    }

    /** Notes that the member has created the watch at this revision of its store. */
    void markCreated(long storeRevision) {
        isCreated = true;
        createdAtRevision = storeRevision;
    }

    /**
     * Returns whether a response to a progress request applies to this watch. It does not if the
     * member may have sent it before creating the watch, because older events may still come. This
     * method counts such responses, so call it exactly once for each response.
     */
    boolean acceptProgressResponse(long storeRevision) {
        if (isCreated
                && (hasCaughtUp
                        || earlierProgressRequests == 0
                        || storeRevision > createdAtRevision)) {
            return true;
        }
        earlierProgressRequests = Math.max(0, earlierProgressRequests - 1);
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
     * @param newNextRevision the first revision whose events may follow
     * @param storeRevision the member's revision when it sent the response
     */
    void advance(long newNextRevision, long storeRevision) {
        nextRevision = Math.max(nextRevision, newNextRevision);
        hasCaughtUp |= nextRevision > storeRevision;
    }

    /**
     * Whether the clients of a newer watch can move here without missing events, and without
     * waiting until this watch has caught up. A paced watch, which is read at the speed of its one
     * slow client, takes no other clients.
     */
    boolean canTakeClientsOf(SharedWatch newer) {
        return hasCaughtUp
                && !upstream().isPaced()
                && newer.receivers.stream().allMatch(watch -> nextRevision <= watch.nextRevision());
    }
}
