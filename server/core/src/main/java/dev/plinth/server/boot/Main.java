package dev.plinth.server.boot;

import dev.plinth.server.boot.process.VersionReport;
import dev.plinth.server.handshake.JdkSettings;
import java.util.Arrays;
import java.util.List;

/** The server's entry point. The launcher passes the subcommand as the first argument. */
public final class Main {
    private Main() {}

    public static void main(String[] args) {
        JdkSettings.apply();
        limitVirtualThreads();
        List<String> words = Arrays.asList(args);
        String command = words.isEmpty() ? "server" : words.getFirst();
        List<String> rest = words.isEmpty() ? List.of() : words.subList(1, words.size());
        int code =
                switch (command) {
                    case "version" -> VersionReport.print(System.out);
                    case "server" -> ServerProcess.runMember(rest);
                    default -> {
                        System.err.println("plinth: unknown command \"" + command + "\"");
                        yield 2;
                    }
                };
        System.exit(code);
    }

    /**
     * Keeps half of the cores free of virtual threads. Puts and gets do not run on virtual threads,
     * so they stay fast when a thousand virtual threads wake up at once, such as those that serve
     * the observers of an election. The JVM reads the property when the first virtual thread
     * starts.
     */
    private static void limitVirtualThreads() {
        String parallelism = "jdk.virtualThreadScheduler.parallelism";
        if (System.getProperty(parallelism) == null) {
            int threads = Math.max(1, Runtime.getRuntime().availableProcessors() / 2);
            System.setProperty(parallelism, Integer.toString(threads));
        }
    }
}
