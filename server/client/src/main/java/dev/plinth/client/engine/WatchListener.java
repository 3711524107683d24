package dev.plinth.client.engine;

import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.api.mvccpb.Event;
import java.util.List;

/**
 * Receives the events of one watch. {@link WatchMultiplexer} holds its lock during each call, so
 * there is one call at a time, and the methods must not block. The last call is {@link #refused} or
 * {@link #failed}.
 */
public interface WatchListener {
    /** A server has created the watch. Not called again when the watch moves to another server. */
    void created(WatchResponse response);

    /**
     * Keys have changed.
     *
     * @param response the server's response. Use its header, but not its events: some may have been
     *     delivered before, and the last revision may be incomplete
     * @param events the new changes; there is at least one, and each revision is complete
     * @return false if there is no room for the changes; the watch then pauses, and delivers them
     *     again after {@link WatchMultiplexer#resumeIfRoom}
     */
    boolean changed(WatchResponse response, List<Event> events);

    /**
     * All changes up to the header's revision have been delivered. This is called periodically if
     * the watch's request asks for such reports, and in response to {@link
     * WatchMultiplexer#requestProgress}.
     */
    void progressed(WatchResponse response);

    /** Whether a watch that paused for lack of room can continue. */
    boolean hasRoom();

    /** The server has rejected or cancelled the watch. */
    void refused(WatchResponse response);

    /**
     * The stream broke, and the multiplexer cannot open another one.
     *
     * @param failure from {@link RpcClient.FailureMapper}, or the argument of {@link
     *     WatchMultiplexer#close}
     */
    void failed(Throwable failure);
}
