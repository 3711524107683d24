package dev.plinth.cli;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Formats help and usage texts like Go's library cobra. */
public final class HelpText {
    private static final int NAME_WIDTH_MIN = 11;
    private static final int FLAG_GAP = 3;

    private HelpText() {}

    /** The description of a command, followed by its usage. */
    static String help(Command command) {
        return command.longText().stripTrailing() + "\n\n" + usage(command);
    }

    static String usage(Command command) {
        StringBuilder text = new StringBuilder("Usage:\n");
        if (command.action() != null) {
            text.append("  ").append(command.useLine()).append(" [flags]\n");
        }
        if (!command.visibleSubcommands().isEmpty()) {
            text.append("  ").append(command.path()).append(" [command]\n");
            appendCommands(text, command);
        }
        text.append("\nFlags:\n");
        List<Flag> own = new ArrayList<>(command.listedFlags());
        own.add(Flag.bool("help", "help for " + command.name()).withShorthand("h"));
        text.append(flags(own));
        String footer = command.footer();
        List<Flag> parentFlags = command.flagsFromParents();
        if (footer.isEmpty() && !parentFlags.isEmpty()) {
            text.append("\nGlobal Flags:\n").append(flags(parentFlags));
        }
        if (!command.visibleSubcommands().isEmpty()) {
            text.append("\nUse \"")
                    .append(command.path())
                    .append(" [command] --help\" for more information about a command.\n");
        }
        if (!footer.isEmpty()) {
            text.append('\n').append(footer).append('\n');
        }
        return text.toString();
    }

    private static void appendCommands(StringBuilder text, Command command) {
        Map<String, List<Command>> groups = new LinkedHashMap<>();
        int width = NAME_WIDTH_MIN;
        for (Command each : command.visibleSubcommands()) {
            groups.computeIfAbsent(each.group(), _ -> new ArrayList<>()).add(each);
            width = Math.max(width, each.name().length());
        }
        for (Map.Entry<String, List<Command>> group : groups.entrySet()) {
            String title = group.getKey().isEmpty() ? "Available Commands" : group.getKey();
            text.append('\n').append(title).append(":\n");
            for (Command each : group.getValue()) {
                text.append("  ")
                        .append(each.name())
                        .append(" ".repeat(width - each.name().length() + 1))
                        .append(each.shortText())
                        .append('\n');
            }
        }
    }

    /** A table of flags, one per line, sorted by name. */
    public static String flags(List<Flag> flags) {
        List<Flag> sorted = new ArrayList<>(flags);
        sorted.sort(Comparator.comparing(Flag::name));
        int width = 0;
        for (Flag flag : sorted) {
            width = Math.max(width, leftColumn(flag).length());
        }
        StringBuilder text = new StringBuilder();
        for (Flag flag : sorted) {
            String left = leftColumn(flag);
            text.append(left)
                    .append(" ".repeat(width - left.length() + FLAG_GAP))
                    .append(flag.usage())
                    .append(defaultSuffix(flag))
                    .append('\n');
        }
        return text.toString();
    }

    private static String leftColumn(Flag flag) {
        String start = flag.shorthand().isEmpty() ? "      --" : "  -" + flag.shorthand() + ", --";
        String label = flag.type().label();
        return start + flag.name() + (label.isEmpty() ? "" : " " + label);
    }

    /**
     * Returns the text that follows a flag's description, such as {@code (default 5)}. It is empty
     * if the default is empty, zero or false.
     */
    static String defaultSuffix(Flag flag) {
        String value = flag.defaultValue();
        boolean isZeroValue =
                value.isEmpty() || value.equals("0") || value.equals("false") || value.equals("0s");
        if (isZeroValue) {
            return "";
        }
        return switch (flag.type()) {
            case STRING -> " (default " + GoText.quote(value) + ")";
            case STRINGS, COUNTS -> " (default [" + value + "])";
            default -> " (default " + value + ")";
        };
    }
}
