package dev.plinth.server.backup.archive;

import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * An object of the backup with all changes between two moments. A <em>moment</em> is the store's
 * state after one log entry. Deltas of different members may overlap.
 *
 * @param segment the folder of the backup that contains it
 * @param after its changes begin after this moment
 * @param last the moment of its last entry
 * @param bytes its stored size; 0 if it is not stored yet
 */
public record Delta(String segment, Moment after, Moment last, long bytes) {
    static final String FOLDER = "/changes";

    private static final Pattern NAME =
            Pattern.compile(Moment.NAME_REGEX + "_" + Moment.NAME_REGEX);

    /**
     * Returns the object's name. It begins with the last moment, so that deltas are listed in the
     * order of their ends.
     */
    public String name() {
        return segment + FOLDER + "/" + last.toName() + "_" + after.toName();
    }

    /** Whether this delta has all changes of another one, and more. */
    public boolean replaces(Delta other) {
        return after.index() <= other.after.index()
                && last.index() >= other.last.index()
                && last.index() - after.index() > other.last.index() - other.after.index();
    }

    static boolean isName(String name) {
        return NAME.matcher(name).matches();
    }

    /** Parses an object's name; null if it is not that of a delta. */
    static @Nullable Delta of(String segment, Target.Item item) {
        Matcher name = NAME.matcher(item.name());
        return name.matches()
                ? new Delta(
                        segment,
                        Moment.ofName(name.group(2)),
                        Moment.ofName(name.group(1)),
                        item.bytes())
                : null;
    }
}
