package dev.plinth.launcher.manual;

import dev.plinth.server.harness.Checkout;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Every command with its help text, found by following the lists of subcommands in the help. */
final class CommandPage {
    private static final Pattern SUBCOMMAND = Pattern.compile("(?m)^  ([a-z][a-z-]*) +[^ \n].*$");
    private static final Pattern LISTS = Pattern.compile("(?s) \\[command]\n(\n.*?)\nFlags:");
    private static final Pattern NOISE =
            Pattern.compile(
                    "(?m)^(  -h, --help .*|Use \".*|Global Flags:(\n .*)*)\n|^Flags:\n  -h, .*\n(?! )");

    /** Subcommands that several programs have, and that work alike in all of them. */
    private static final Set<String> COMMON = Set.of("help", "man", "completion");

    private CommandPage() {}

    static String text() throws Exception {
        List<String> etcds =
                Checkout.text(
                                Checkout.TOP.resolve(
                                        "server/tools/src/test/resources/surface/commands.txt"))
                        .replace("etcdctl", "ctl")
                        .replace("etcdutl", "util")
                        .lines()
                        .toList();
        Map<String, String> helps = new LinkedHashMap<>();
        for (String program : Programs.NAMES) {
            collect(List.of(program.split(" ")), helps);
        }
        Page page = new Page("Commands");
        page.paragraph(
                """
                This page has the help text of every command. The texts call a program by etcd's name for it, such as `etcdctl`
                for `plinth ctl`. A command also takes the flags of the commands above it. Several programs have the further
                commands `help`, `man` and `completion`. `plinth server` has [a page of its own](flags.md), and
                [`plinth train`](../operate/install.md#train) and `plinth version` take no flags.
                """);
        page.table("program", "commands");
        for (String program : Programs.NAMES) {
            List<String> links = new ArrayList<>();
            helps.keySet().stream()
                    .filter(command -> command.startsWith(program + " "))
                    .forEach(command -> links.add(link(command, program.length() + 1)));
            page.row(link(program, 0), String.join(", ", links));
        }
        helps.forEach((command, help) -> {
            page.heading("plinth " + command);
            if (command.matches("(ctl|util) .*")
                    && etcds.stream().noneMatch(known -> (known + " ").startsWith(command + " "))) {
                page.paragraph("Only Plinth has this command.");
            }
            page.paragraph("```text\n" + help + "\n```");
        });
        return page.toString();
    }

    private static String link(String command, int from) {
        return "[" + command.substring(from) + "](#plinth-" + command.replace(' ', '-') + ")";
    }

    private static void collect(List<String> command, Map<String, String> helps)
            throws ReflectiveOperationException {
        String help = Programs.output(with(command, "--help"));
        // The flags that all commands of ctl take are not in its help.
        String options =
                command.equals(List.of("ctl")) ? Programs.output(with(command, "options")) : "";
        helps.put(
                String.join(" ", command),
                (NOISE.matcher(help).replaceAll("") + options)
                        .replaceAll(" +\n", "\n")
                        .replaceAll("\n\n+", "\n\n")
                        .strip());
        Matcher lists = LISTS.matcher(help);
        if (lists.find()) {
            Matcher subcommand = SUBCOMMAND.matcher(lists.group(1));
            while (subcommand.find()) {
                if (!COMMON.contains(subcommand.group(1))) {
                    collect(with(command, subcommand.group(1)), helps);
                }
            }
        }
    }

    private static List<String> with(List<String> words, String last) {
        List<String> all = new ArrayList<>(words);
        all.add(last);
        return all;
    }
}
