package dev.plinth.lab.torture.history;

import java.util.List;
import java.util.Locale;

/**
 * A call that a client has made in a torture round, and its outcome. {@link StoreCheck} checks all
 * of them after the round.
 *
 * @param client the number of the client
 * @param member the name of the member that was asked
 * @param description the description of the call for the report
 * @param begin when the client sent the call, in nanoseconds since the start of the round
 * @param end when the client learned the outcome
 * @param revision the revision in the response; 0 without a response
 * @param mayBeStale whether the client accepted a stale read
 * @param observations what the call reveals about the store
 * @param changes what it changes if it takes effect; none for a read
 * @param error the status code and message of a failure; empty after a success
 */
public record Operation(
        int client,
        String member,
        String description,
        long begin,
        long end,
        Outcome outcome,
        long revision,
        boolean mayBeStale,
        List<Observation> observations,
        List<Change> changes,
        String error) {

    /** What the client knows about its call. */
    public enum Outcome {
        /** It succeeded. */
        DONE,
        /** It failed and will never take effect. */
        REFUSED,
        /** It may have taken effect, or may still do so. */
        UNKNOWN
    }

    /**
     * A key that is written or deleted.
     *
     * @param value the number that identifies the new value; 0 for a deletion
     * @param lease the lease that the key is attached to; 0 for none
     */
    public record Change(String key, long value, long lease) {
        public boolean isDeletion() {
            return value == 0;
        }

        /** Whether an event reports this change. */
        boolean matches(KeyVersion event) {
            return event.key().equals(key) && event.value() == value && event.lease() == lease;
        }
    }

    public boolean isWrite() {
        return !changes.isEmpty();
    }

    @Override
    public String toString() {
        String result =
                switch (outcome) {
                    case DONE -> "done at revision " + revision;
                    case REFUSED -> "refused: " + error;
                    case UNKNOWN -> "outcome unknown: " + error;
                };
        return String.format(
                Locale.ROOT,
                "client %d at %s, %.3f s to %.3f s: %s; %s",
                client,
                member,
                begin / 1e9,
                end / 1e9,
                description,
                result);
    }
}
