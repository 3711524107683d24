package dev.plinth.tools.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.CommandRun;
import dev.plinth.server.harness.Http;
import dev.plinth.walio.peers.Launcher;
import dev.plinth.walio.peers.Peers;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/** What the process tests of the backup share. */
final class BackupRuns {
    static final String COPIED = "finished a full copy";

    private static final long LIMIT_NANOS = TimeUnit.SECONDS.toNanos(60);
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    private BackupRuns() {}

    /** Runs {@code plinth util backup}. */
    static CommandRun backup(String... words) {
        List<String> command =
                new ArrayList<>(List.of(Launcher.program().toString(), "util", "backup"));
        command.addAll(List.of(words));
        return CommandRun.of(command, Map.of(), "");
    }

    /** Runs etcdctl with words that are separated by blanks, and returns its output. */
    static String ctl(String endpoint, String words) {
        List<String> command =
                new ArrayList<>(List.of(Peers.etcdctl().toString(), "--endpoints=" + endpoint));
        command.addAll(List.of(words.split(" ")));
        return CommandRun.of(command, Map.of(), "").succeeded().stdout();
    }

    static double metric(String endpoint, String name) {
        return Http.get(endpoint, "/metrics")
                .lines()
                .filter(line -> line.startsWith(name + " "))
                .mapToDouble(line -> Double.parseDouble(line.substring(name.length())))
                .findFirst()
                .orElseThrow();
    }

    static void await(String what, BooleanSupplier condition) {
        long start = System.nanoTime();
        while (!condition.getAsBoolean()) {
            assertThat(System.nanoTime() - start).as(what).isLessThan(LIMIT_NANOS);
            LockSupport.parkNanos(POLL_NANOS);
        }
    }
}
