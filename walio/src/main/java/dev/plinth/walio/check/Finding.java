package dev.plinth.walio.check;

import java.util.regex.Pattern;

/**
 * One result of checking the file system and the device on which a path is stored.
 *
 * @param check stable name in lower case with dashes. It is the label of the metric {@code
 *     plinth_storage_warning} and the name used in the documentation
 * @param level how serious it is
 * @param fact what was found: one sentence without a full stop
 * @param consequence what it means for a member: full sentences
 * @param remedy what to do about it: full sentences
 */
public record Finding(String check, Level level, String fact, String consequence, String remedy) {
    private static final Pattern NAME = Pattern.compile("[a-z0-9]+(-[a-z0-9]+)*");

    /** Checks the name, because it becomes a metric label. */
    public Finding {
        if (!NAME.matcher(check).matches()) {
            throw new IllegalArgumentException("not a check name: " + check);
        }
    }

    /** The finding as one line for the log. */
    public String line() {
        return level.word() + " " + check + ": " + fact + ". " + consequence + " " + remedy;
    }
}
