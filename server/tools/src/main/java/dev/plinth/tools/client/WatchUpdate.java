package dev.plinth.tools.client;

import dev.plinth.api.etcdserverpb.WatchResponse;

/** An update from a watch. */
public sealed interface WatchUpdate {
    /**
     * Events, or a progress notification, which says that all events up to the header's revision
     * were sent.
     */
    record Received(WatchResponse response) implements WatchUpdate {
        /** Whether this is a progress notification, by the same rule as in etcd's client. */
        public boolean isProgress() {
            return response.getEventsCount() == 0
                    && response.getCompactRevision() == 0
                    && response.getHeader().getRevision() != 0;
        }
    }

    /**
     * The watch has ended.
     *
     * @param response the server's last response; if the call has failed, an empty one with only
     *     {@code canceled} set
     */
    record Ended(WatchResponse response, String reason) implements WatchUpdate {}
}
