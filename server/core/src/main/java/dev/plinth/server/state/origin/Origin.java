package dev.plinth.server.state.origin;

import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/**
 * Says which log a member has. Members whose origins conflict refuse each other. A part that is
 * unknown is 0, and conflicts with nothing.
 *
 * @param base a digest of the state with which the log began
 * @param branch tells apart the logs with that base. It is a digest of the log's first request,
 *     until a forced start replaces it
 */
public record Origin(long base, long branch) {
    /** The origin of a member that knows nothing about the beginning of its log. */
    public static final Origin NONE = new Origin(0, 0);

    /** The origin of a member that founds a cluster, until it has applied the first request. */
    static final Origin FOUNDING = new Origin(1, 0);

    /** The origin of every log that began under etcd, or under Plinth up to 0.5.0. */
    static final Origin OLDER_PROGRAM = new Origin(2, 2);

    /** Reads the result of {@link #toString}; null if the text is missing or has another form. */
    public static @Nullable Origin parse(@Nullable String text) {
        return text == null || !text.matches("[0-9a-f]{16}-[0-9a-f]{16}")
                ? null
                : new Origin(
                        HexFormat.fromHexDigitsToLong(text, 0, 16),
                        HexFormat.fromHexDigitsToLong(text, 17, 33));
    }

    public boolean isComplete() {
        return base != 0 && branch != 0;
    }

    /** Whether the log is known to have begun with an empty store, under this release or later. */
    public boolean isFounded() {
        return base == FOUNDING.base;
    }

    /** Whether the log is known to have begun with a restored state. */
    public boolean isRestored() {
        return base != 0 && base != FOUNDING.base && base != OLDER_PROGRAM.base;
    }

    /**
     * Whether an older program has begun the log, and a forced start has branched from it since.
     */
    public boolean isForcedAfterUpgrade() {
        return base == OLDER_PROGRAM.base && differ(branch, OLDER_PROGRAM.branch);
    }

    /** Whether the two origins are known to belong to different logs. */
    public boolean conflictsWith(Origin other) {
        return beganOtherwiseThan(other) || differ(branch, other.branch);
    }

    /** Whether the two logs are known to have begun with different states. */
    public boolean beganOtherwiseThan(Origin other) {
        // A founder that starts late, or again without its files, may belong to a cluster that an
        // older program has founded.
        return differ(base, other.base)
                && !(equals(FOUNDING) && other.base == OLDER_PROGRAM.base)
                && !(other.equals(FOUNDING) && base == OLDER_PROGRAM.base);
    }

    private static boolean differ(long part, long other) {
        return part != other && part != 0 && other != 0;
    }

    /** Says how the log began, for messages. */
    public String describe() {
        String beginning;
        if (base == 0) {
            beginning = "unknown";
        } else if (base == FOUNDING.base) {
            beginning = "founded empty";
        } else if (base == OLDER_PROGRAM.base) {
            beginning = "begun by etcd or an older release";
        } else {
            beginning = "restored";
        }
        return this + " (" + beginning + ")";
    }

    @Override
    public String toString() {
        return HexFormat.of().toHexDigits(base) + "-" + HexFormat.of().toHexDigits(branch);
    }
}
