package dev.plinth.cli;

/**
 * A flag of a command.
 *
 * @param name long name, without dashes
 * @param shorthand one letter, or empty
 * @param defaultValue the default value, as text
 * @param usage one line for the help text
 * @param isRequired whether the command fails without the flag
 */
public record Flag(
        String name,
        String shorthand,
        FlagType type,
        String defaultValue,
        String usage,
        boolean isRequired) {
    public static Flag text(String name, String defaultValue, String usage) {
        return new Flag(
                name,
                /* shorthand= */ "",
                FlagType.STRING,
                defaultValue,
                usage,
                /* isRequired= */ false);
    }

    /** A flag that is off by default. */
    public static Flag bool(String name, String usage) {
        return bool(name, /* defaultValue= */ false, usage);
    }

    public static Flag bool(String name, boolean defaultValue, String usage) {
        return new Flag(
                name,
                /* shorthand= */ "",
                FlagType.BOOL,
                String.valueOf(defaultValue),
                usage,
                /* isRequired= */ false);
    }

    public static Flag number(String name, long defaultValue, String usage) {
        return new Flag(
                name,
                /* shorthand= */ "",
                FlagType.INT64,
                String.valueOf(defaultValue),
                usage,
                /* isRequired= */ false);
    }

    public static Flag unsigned(String name, long defaultValue, String usage) {
        return new Flag(
                name,
                /* shorthand= */ "",
                FlagType.UINT64,
                Long.toUnsignedString(defaultValue),
                usage,
                /* isRequired= */ false);
    }

    /**
     * A duration flag that etcd's tools do not have. Its value may have spaces around the units.
     */
    public static Flag duration(String name, String defaultValue, String usage) {
        return new Flag(
                name,
                /* shorthand= */ "",
                FlagType.OWN_DURATION,
                defaultValue,
                usage,
                /* isRequired= */ false);
    }

    /** A duration flag that etcd's tools have too, so it takes only Go's syntax. */
    public static Flag goDuration(String name, String defaultValue, String usage) {
        return new Flag(
                name,
                /* shorthand= */ "",
                FlagType.DURATION,
                defaultValue,
                usage,
                /* isRequired= */ false);
    }

    /** A flag for a list of texts, separated by commas. It may be repeated. */
    public static Flag texts(String name, String defaultValue, String usage) {
        return new Flag(
                name,
                /* shorthand= */ "",
                FlagType.STRINGS,
                defaultValue,
                usage,
                /* isRequired= */ false);
    }

    /** A flag for a decimal number. Unlike with {@link #number}, a prefix such as 0x is refused. */
    public static Flag count(String name, int defaultValue, String usage) {
        return new Flag(
                name,
                /* shorthand= */ "",
                FlagType.COUNT,
                String.valueOf(defaultValue),
                usage,
                /* isRequired= */ false);
    }

    /** A flag for a list of decimal numbers, separated by commas. */
    public static Flag counts(String name, String defaultValue, String usage) {
        return new Flag(
                name,
                /* shorthand= */ "",
                FlagType.COUNTS,
                defaultValue,
                usage,
                /* isRequired= */ false);
    }

    /** A flag that is given once for each text, so that a text may contain commas. */
    public static Flag repeated(String name, String usage) {
        return new Flag(
                name,
                /* shorthand= */ "",
                FlagType.STRING_ARRAY,
                /* defaultValue= */ "",
                usage,
                /* isRequired= */ false);
    }

    /** Returns the flag with a one-letter name in addition. */
    public Flag withShorthand(String letter) {
        return new Flag(name, letter, type, defaultValue, usage, isRequired);
    }

    public Flag required() {
        return new Flag(name, shorthand, type, defaultValue, usage, /* isRequired= */ true);
    }

    /** The flag's names as in messages: {@code -w, --write-out}. */
    String displayName() {
        return (shorthand.isEmpty() ? "" : "-" + shorthand + ", ") + "--" + name;
    }
}
