package dev.plinth.server.config;

/**
 * A flag in the syntax of Go's flag package, which the server and {@code dump-logs} use.
 *
 * @param name the name without its leading dashes
 * @param type how to check its value
 * @param help the description in the help text
 * @param status whether the flag is active, has no effect, or is an old name
 */
public record GoFlag(
        String name, FlagSyntax type, String defaultText, Group group, String help, Status status) {

    /** The default of a flag whose value depends on the machine, the data or other flags. */
    public static final String AUTO = "auto";

    /** Creates an ordinary flag for a program whose help text has no groups. */
    public GoFlag(String name, FlagSyntax type, String defaultText, String help) {
        this(name, type, defaultText, Group.OTHER, help, new Status.Active());
    }

    /** The groups in the help text, in this order. */
    public enum Group {
        MEMBER("Member"),
        CLUSTERING("Clustering"),
        SECURITY("Security"),
        AUTH("Auth"),
        MONITORING("Profiling, monitoring, logging and tracing"),
        MAINTENANCE("Maintenance"),
        UNSAFE("Unsafe"),
        OTHER("Other"),
        PLINTH("Plinth's own"),
        HIDDEN("");

        private final String heading;

        Group(String heading) {
            this.heading = heading;
        }

        String heading() {
            return heading;
        }
    }

    /** Whether a flag has an effect of its own, has none, or stands for another setting. */
    public sealed interface Status {
        /** An ordinary flag, which has an effect. */
        record Active() implements Status {}

        /**
         * The flag is accepted but has no effect. The log says why.
         *
         * @param reason a clause that says why, such as "the v2 API is not served"
         */
        record Inert(String reason) implements Status {}

        /** A very old flag that etcd ignores, whatever its value. The log says so. */
        record Ignored() implements Status {}

        /**
         * An old name of another flag, which is accepted with a warning.
         *
         * @param current the new name
         */
        record Alias(String current) implements Status {}

        /**
         * An old flag for what is now a feature gate, which is accepted with a warning.
         *
         * @param gate the gate that it controls
         */
        record GateAlias(String gate) implements Status {}
    }

    /** The name of the environment variable that sets this flag. */
    public String variable() {
        return "ETCD_" + name.toUpperCase(java.util.Locale.ROOT).replace('-', '_');
    }

    /** Whether the flag also takes {@link #AUTO}, whatever its type. */
    public boolean takesAuto() {
        return defaultText.equals(AUTO);
    }

    boolean isBool() {
        return type instanceof FlagSyntax.Bool;
    }

    /** Whether this is a duration flag that etcd does not have. */
    boolean isPlinthDuration() {
        return group == Group.PLINTH && type instanceof FlagSyntax.Duration;
    }
}
