package dev.plinth.mvcc.watch;

/**
 * Receives the events of one watch stream. The RPC layer implements it, one per stream.
 *
 * <p>Calls come from the apply loop, the thread that calls {@link WatchHub#doWork}, and threads
 * that create watchers, but only one at a time. They must not block or call back into the hub. A
 * sink limits how many bytes it buffers. When it is full, it rejects events, and calls {@link
 * WatchStream#resume} once it has room again. Meanwhile the hub keeps the watchers' positions and
 * later reads the events from history.
 */
public interface WatchSink {

    /** Reports that a watcher was created. Everything for this watcher comes after this call. */
    void created(long watchId, long currentRevision);

    /**
     * Offers a watcher's events of one or more complete revisions, in ascending order.
     *
     * @param events immutable and shared between watchers; may be kept
     * @param revision for the response header; at least the last event's revision
     * @return whether the sink accepted them; otherwise the watcher's position does not change
     */
    boolean events(long watchId, WatchEvents events, long revision);

    /**
     * Reports that the watcher is in sync: the sink has accepted all its events up to this
     * revision.
     *
     * @param watchId the watcher, or {@link WatchStream#ALL_WATCHERS} for all watchers of the
     *     stream
     * @return whether the sink accepted it; if not, it is dropped
     */
    boolean progress(long watchId, long revision);

    /**
     * Reports that the watcher's next revision was compacted, so it will get no more events. It
     * stays registered until it is cancelled.
     *
     * @return whether the sink accepted it; if not, the hub tries again
     */
    boolean compacted(long watchId, long compactRevision);

    /**
     * The hub has nothing more to send for now, so the sink should flush what it has accepted since
     * the last call.
     */
    void flush();
}
