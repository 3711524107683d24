package dev.plinth.lab.torture.cluster;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A program that can run as a member, such as Plinth or some version of etcd, and the flags that it
 * knows.
 *
 * @param name the program's name in reports
 * @param commandWords the command, to which etcd's flags are added
 * @param help the output of {@code --help}
 * @param version the version of etcd that it is or emulates, such as 3.5; empty if it does not say
 */
public record MemberProgram(String name, List<String> commandWords, String help, String version) {
    private static final Pattern VERSION = Pattern.compile("etcd Version: ([0-9]+\\.[0-9]+)");

    /** Splits a command at its spaces. */
    public static List<String> splitCommand(String command) {
        return Arrays.asList(command.strip().split("\\s+"));
    }

    /**
     * Asks the program for its flags and its version.
     *
     * @throws IOException if it cannot be started, or does not have etcd's flags
     */
    public static MemberProgram of(String name, List<String> commandWords)
            throws IOException, InterruptedException {
        String help = output(commandWords, "--help");
        if (!help.contains("--initial-cluster")) {
            throw new IOException(
                    "\"%s --help\" does not list etcd's flags: %s"
                            .formatted(
                                    String.join(" ", commandWords),
                                    help.lines().findFirst().orElse("it prints nothing")));
        }
        Matcher version = VERSION.matcher(output(commandWords, "--version"));
        return new MemberProgram(
                name, List.copyOf(commandWords), help, version.find() ? version.group(1) : "");
    }

    private static String output(List<String> commandWords, String flag)
            throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(commandWords);
        command.add(flag);
        Process process =
                new ProcessBuilder(command)
                        .redirectErrorStream(true)
                        .redirectInput(ProcessBuilder.Redirect.from(new java.io.File("/dev/null")))
                        .start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        var _ = process.waitFor();
        return output;
    }

    /** Whether this is Plinth. Only Plinth has {@code --compat-version}. */
    boolean isPlinth() {
        return help.contains("--compat-version");
    }

    /** Whether the program's help lists this flag, such as {@code --take-over}. */
    public boolean hasFlag(String flag) {
        return help.contains(flag + " ");
    }

    /**
     * Returns those of the flags that the program has, because older versions lack some. Each flag
     * must have the form {@code --name=value}.
     */
    List<String> filterSupported(List<String> flags) {
        return flags.stream()
                .filter(flag -> hasFlag(flag.substring(0, flag.indexOf('='))))
                .toList();
    }
}
