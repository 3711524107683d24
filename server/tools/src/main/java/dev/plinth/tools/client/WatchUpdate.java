package dev.plinth.tools.client;

import dev.plinth.api.etcdserverpb.WatchResponse;

/** An update from a watch. */
public sealed interface WatchUpdate {
    /**
     * Events or, if there are none, the confirmation that all events up to the header's revision
     * were sent.
     */
    record Received(WatchResponse response) implements WatchUpdate {
        /** Whether this is such a confirmation, by the same rule as in etcd's client. */
        public boolean isProgress() {
            return response.getEventsCount() == 0
                    && response.getCompactRevision() == 0
                    && response.getHeader().getRevision() != 0;
        }
    }

    /**
     * The watch has ended.
     *
     * @param response the server's last response
     */
    record Ended(WatchResponse response, String reason) implements WatchUpdate {}
}
