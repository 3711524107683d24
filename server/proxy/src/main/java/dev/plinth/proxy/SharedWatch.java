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
    private long next;

    /** Whether it has sent its history once, and so gets new events as they happen. */
    private boolean isCurrent;

    private boolean isCreated;

    private long createdAt;

    /** How many of the next responses to progress requests may be older than this watch. */
    private int olderProgressResponses;

    /**
     * @param interest the request to create it, without the start revision and the id
     */
    SharedWatch(WatchCreateRequest interest) {
        this.interest = interest;
    }

    /**
     * The part of a request that must be equal for two watches to be shared. The proxy always wants
     * to know the progress, and {@link ClientWatch} passes it on only to clients that want it, too.
     * Previous values come in fragments, since a member may lack the memory for a whole revision.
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

    /** The member has created the watch at this revision of its store. */
    void created(long storeRevision) {
        isCreated = true;
        createdAt = storeRevision;
    }

    /**
     * Whether a response to a progress request also speaks for this watch. The member may have
     * answered before it created the watch, so the response must not hide history that is still to
     * come. Call this once for each response.
     */
    boolean isCoveredByProgress(long storeRevision) {
        if (isCreated && (isCurrent || olderProgressResponses == 0 || storeRevision > createdAt)) {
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
     * Moves the position forward.
     *
     * @param newNext the first revision whose events may follow
     * @param storeRevision the member's revision when it sent the response
     */
    void advance(long newNext, long storeRevision) {
        next = Math.max(next, newNext);
        isCurrent |= next > storeRevision;
    }

    /**
     * Whether the clients of a newer watch can move here without missing events, and without
     * waiting until this watch has sent its history. A paced watch, which is read at the speed of
     * its slow client, takes nobody.
     */
    boolean canTake(SharedWatch newer) {
        return isCurrent
                && !upstream().isPaced()
                && newer.receivers.stream().allMatch(watch -> next <= watch.next());
    }
}
