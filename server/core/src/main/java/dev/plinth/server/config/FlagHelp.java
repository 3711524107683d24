package dev.plinth.server.config;

/** Formats the help text for the server's flags. */
public final class FlagHelp {
    private static final int TEXT_COLUMN = 40;

    private FlagHelp() {}

    public static String usage() {
        return """
        Usage:

          etcd [flags]
            Run a member.

          etcd --version
            Print the version and exit.

          etcd -h | --help
            Print this and the list of flags.

          etcd --config-file
            Run a member with the settings in a file. Other flags and variables are ignored.
        """;
    }

    /** All flags by group, with their defaults and descriptions. */
    public static String flags(FlagTable table) {
        StringBuilder out = new StringBuilder();
        for (GoFlag.Group group : GoFlag.Group.values()) {
            if (group == GoFlag.Group.HIDDEN) {
                continue;
            }
            out.append(out.isEmpty() ? "" : "\n").append(group.heading()).append(":\n");
            for (GoFlag flag : table.all()) {
                if (flag.group() == group) {
                    append(out, flag);
                }
            }
        }
        out.append(
                """

                Environment variables can set flags too: ETCD_DATA_DIR sets --data-dir, and so on.
                Names with experimental-, as in etcd 3.5 and 3.6, are accepted with a warning.
                """);
        return out.toString();
    }

    private static void append(StringBuilder out, GoFlag flag) {
        int start = out.length();
        out.append("  --").append(flag.name());
        if (!flag.isBool() || !flag.defaultText().equals("false")) {
            out.append(" '").append(flag.defaultText()).append('\'');
        }
        int used = out.length() - start;
        if (used >= TEXT_COLUMN) {
            out.append('\n');
            used = 0;
        }
        out.repeat(' ', TEXT_COLUMN - used).append(flag.help());
        if (flag.status() instanceof GoFlag.Status.Inert(String instead)) {
            out.append(" Accepted without effect: ").append(instead).append('.');
        }
        out.append('\n');
    }
}
