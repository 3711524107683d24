package dev.plinth.cli;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;

/** The command {@code man}: prints manual pages, which have the same texts as the help. */
public final class ManualCommand {
    private static final String DIRECTORY = "directory";

    private final Command root;
    private final Console console;

    /** Creates the manual for {@code root} and all commands below it. */
    public ManualCommand(Command root, Console console) {
        this.root = root;
        this.console = console;
    }

    /** Returns the command {@code man}, for the caller to add to its tool. */
    public Command command() {
        return new Command("man [command]", "Prints a manual page, for example to `| man -l -`")
                .flags(
                        Flag.text(
                                DIRECTORY,
                                /* defaultValue= */ "",
                                "write the pages of the command and of all below it there"))
                .does(flags -> {
                    List<String> words = new ArrayList<>(flags.arguments());
                    // consumeCommand removes the leading command names from words.
                    Command subject = CommandLine.consumeCommand(root, words);
                    if (!words.isEmpty()) {
                        String reason = "no command " + String.join(" ", words);
                        if (root.isStrict()) {
                            throw new CommandFailure(reason);
                        }
                        throw ToolFailure.badArguments(reason);
                    }
                    if (flags.isGiven(DIRECTORY)) {
                        writePages(subject, Path.of(flags.text(DIRECTORY)));
                    } else {
                        console.print(page(subject));
                    }
                });
    }

    /** Writes a file for the page of a command, and for that of each command below it. */
    private static void writePages(Command subject, Path directory) throws ToolFailure {
        Path file = directory.resolve(title(subject) + ".1");
        try {
            Files.createDirectories(directory);
            Files.writeString(file, page(subject));
        } catch (IOException e) {
            throw ToolFailure.error("writing " + file + ": " + e);
        }
        for (Command below : subject.visibleSubcommands()) {
            writePages(below, directory);
        }
    }

    private static String title(Command command) {
        return command.path().replace(' ', '-');
    }

    /** The manual page of a command in roff format. */
    static String page(Command command) {
        String name = title(command);
        StringBuilder page = new StringBuilder();
        page.append(".TH \"").append(name.toUpperCase(Locale.ROOT)).append("\" 1\n");
        page.append(".SH NAME\n")
                .append(escaped(name))
                .append(" \\- ")
                .append(escaped(command.shortText()))
                .append('\n');
        page.append(".SH SYNOPSIS\n.B ").append(escaped(command.useLine())).append('\n');
        page.append(".SH DESCRIPTION\n");
        for (String line : command.longText().split("\n", -1)) {
            page.append(line.isBlank() ? ".PP" : escaped(line)).append('\n');
        }
        if (!command.visibleSubcommands().isEmpty()) {
            page.append(".SH COMMANDS\n");
            for (Command each : command.visibleSubcommands()) {
                page.append(".TP\n.B ")
                        .append(escaped(each.name()))
                        .append('\n')
                        .append(escaped(each.shortText()))
                        .append('\n');
            }
        }
        appendFlags(page, "OPTIONS", command.ownFlags());
        appendFlags(page, "GLOBAL OPTIONS", command.flagsFromParents());
        return page.toString();
    }

    private static void appendFlags(StringBuilder page, String title, List<Flag> flags) {
        if (flags.isEmpty()) {
            return;
        }
        page.append(".SH ").append(title).append('\n');
        List<Flag> sorted = new ArrayList<>(flags);
        sorted.sort(Comparator.comparing(Flag::name));
        for (Flag flag : sorted) {
            page.append(".TP\n.B ").append(escaped(flag.displayName()));
            if (!flag.type().label().isEmpty()) {
                page.append(" \\fI").append(flag.type().label()).append("\\fR");
            }
            page.append('\n')
                    .append(escaped(flag.usage() + HelpText.defaultSuffix(flag)))
                    .append('\n');
        }
    }

    /**
     * Escapes a line for roff, which would take a leading dot or apostrophe for the start of a
     * formatting instruction.
     */
    private static String escaped(String text) {
        String escaped = text.replace("\\", "\\e").replace("-", "\\-");
        return escaped.startsWith(".") || escaped.startsWith("'") ? "\\&" + escaped : escaped;
    }
}
