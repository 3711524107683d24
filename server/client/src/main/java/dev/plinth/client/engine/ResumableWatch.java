package dev.plinth.client.engine;

import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.api.mvccpb.Event;
import java.util.ArrayList;
import java.util.List;

/**
 * One watch of a {@link WatchMultiplexer}, and its position in the history. The position advances
 * when the listener accepts changes. A watch that resumes on another stream requests everything
 * after its position, so each change is delivered exactly once. Only the multiplexer calls these
 * methods, with its lock held, except for {@link #isParked}.
 */
public final class ResumableWatch {
    /** The state of a watch in the multiplexer. */
    enum Stage {
        /** The multiplexer has not sent the create request yet. */
        WAITING,
        /** The create request was sent but not confirmed. */
        CREATING,
        /** The server sends changes. */
        ACTIVE,
        /**
         * The listener had no room for changes. The watch was cancelled on the server, and is
         * created again when there is room.
         */
        PARKED,
        ENDED
    }

    private final WatchCreateRequest request;
    private final WatchListener listener;

    /** Written by the multiplexer, read by any thread. */
    private volatile Stage stage = Stage.WAITING;

    private long id;

    /**
     * The position: all changes before this revision have been delivered. 0 until the server has
     * chosen the start.
     */
    private long nextRevision;

    /** The store's revision when the server created the watch on the current stream. */
    private long revisionAtCreation;

    /** Whether any server has ever confirmed the watch. */
    private boolean wasCreated;

    /** How many of the next responses to progress requests may be older than this watch. */
    private int progressResponsesToIgnore;

    /**
     * The changes of the last revision, held back because the next fragment of a split response may
     * bring more of them.
     */
    private List<Event> heldEvents = new ArrayList<>();

    ResumableWatch(WatchCreateRequest request, WatchListener listener) {
        this.request = request;
        this.listener = listener;
        this.nextRevision = request.getStartRevision();
    }

    /** Whether the watch has stopped because its listener had no room. */
    public boolean isParked() {
        return stage == Stage.PARKED;
    }

    Stage stage() {
        return stage;
    }

    long id() {
        return id;
    }

    WatchListener listener() {
        return listener;
    }

    void park() {
        stage = Stage.PARKED;
    }

    void end() {
        stage = Stage.ENDED;
    }

    /**
     * Goes back to the last delivered change. Changes that the old stream had not delivered will be
     * requested again.
     */
    void rewind() {
        stage = Stage.WAITING;
        heldEvents = new ArrayList<>();
    }

    /**
     * Gives the watch a new id and the stage {@code CREATING}, and returns the request that creates
     * it at its position.
     *
     * @param requestsProgress whether to ask for progress notifications even if the application did
     *     not. Without them, a watch on a quiet key would never advance its position, and could not
     *     resume once that position is compacted
     */
    WatchCreateRequest startCreating(long newId, boolean requestsProgress) {
        id = newId;
        stage = Stage.CREATING;
        return request.toBuilder()
                .setWatchId(newId)
                .setStartRevision(nextRevision)
                .setProgressNotify(requestsProgress || request.getProgressNotify())
                .build();
    }

    /** Sets the id that the server chose instead of the requested one. */
    void renumber(long newId) {
        id = newId;
    }

    /**
     * Handles the server's confirmation of the watch.
     *
     * @param olderProgressRequests the number of progress requests that the server may have
     *     answered before it created the watch
     */
    void handleCreated(WatchResponse response, int olderProgressRequests) {
        long revision = response.getHeader().getRevision();
        stage = Stage.ACTIVE;
        revisionAtCreation = revision;
        progressResponsesToIgnore = olderProgressRequests;
        if (nextRevision == 0) {
            nextRevision = revision + 1;
        }
        if (!wasCreated) {
            wasCreated = true;
            listener.created(response);
        }
    }

    /**
     * Delivers changes.
     *
     * @return whether there was room; if not, nothing was delivered
     */
    boolean deliver(WatchResponse response) {
        // This appends to heldEvents. If the listener has no room, rewind() discards the list
        // before the watch resumes.
        List<Event> events = heldEvents;
        for (Event event : response.getEventsList()) {
            if (event.getKv().getModRevision() >= nextRevision) {
                events.add(event);
            }
        }
        int completeCount = response.getFragment() ? beginOfLastRevision(events) : events.size();
        if (completeCount == 0) {
            return true;
        }
        if (!listener.changed(response, List.copyOf(events.subList(0, completeCount)))) {
            return false;
        }
        nextRevision = events.get(completeCount - 1).getKv().getModRevision() + 1;
        heldEvents = new ArrayList<>(events.subList(completeCount, events.size()));
        return true;
    }

    /**
     * Index of the first change of the last revision. The next fragment may bring more changes of
     * that revision, so they are held back.
     */
    private static int beginOfLastRevision(List<Event> events) {
        int begin = events.size();
        while (begin > 0
                && events.get(begin - 1).getKv().getModRevision()
                        == events.getLast().getKv().getModRevision()) {
            begin--;
        }
        return begin;
    }

    /** Handles the server's report that it has sent this watch all changes up to a revision. */
    void handleProgress(WatchResponse response) {
        advance(response, request.getProgressNotify());
    }

    /**
     * Handles the response to a progress request, which says up to which revision the server has
     * sent all changes to all watches. That only holds for watches that existed when the server
     * created the response. So an old response must not advance a new watch that still waits for
     * past changes.
     */
    void handleStreamProgress(WatchResponse response) {
        // The first condition holds while the watch may still wait for past changes.
        if (nextRevision <= revisionAtCreation && progressResponsesToIgnore > 0) {
            progressResponsesToIgnore--;
        } else {
            advance(response, /* tellsListener= */ true);
        }
    }

    private void advance(WatchResponse response, boolean tellsListener) {
        if (heldEvents.isEmpty()) {
            nextRevision = Math.max(nextRevision, response.getHeader().getRevision() + 1);
            if (tellsListener) {
                listener.progressed(response);
            }
        }
    }
}
