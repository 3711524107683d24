package dev.plinth.server.fair;

import org.jspecify.annotations.Nullable;

/**
 * One limit of {@code --client-limits}: how many calls and bytes per second the matching calls may
 * use on one member. It applies in each keyspace separately.
 *
 * @param keyspace a name, or {@link #EACH}
 * @param user a user's name; or {@link #EACH} if each user has the limit separately; or null if all
 *     users share it
 * @param prefix a call matches if one of its keys begins with this; null matches all calls
 * @param callsPerSecond infinite for no limit
 * @param bytesPerSecond the bytes of requests and responses together; infinite for no limit
 */
public record RateLimit(
        String keyspace,
        @Nullable String user,
        @Nullable String prefix,
        double callsPerSecond,
        double bytesPerSecond) {
    /** Stands for each keyspace or user that has no such limit under its own name. */
    public static final String EACH = "*";
}
