package dev.plinth.lab.torture.keyspaces;

import com.google.protobuf.StringValue;
import dev.plinth.keyspaces.admin.Outcome;
import dev.plinth.lab.torture.cluster.ProcessReaper;
import dev.plinth.lab.torture.cluster.TortureMember;
import dev.plinth.server.clients.api.InsightCalls;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Creates or restores a {@link Tenant}'s keyspace from a snapshot file. It runs {@code plinth ctl},
 * because that tool does part of the work. A command that fails throws an {@link IOException} with
 * its error message.
 *
 * @param launcher the path of {@code plinth}
 */
record SnapshotCommands(String launcher, ProcessReaper reaper) {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    Outcome create(TortureMember member, String name, Path snapshot, int port)
            throws IOException, InterruptedException {
        return run(member, snapshot, List.of("create", name, "--port=" + port));
    }

    Outcome restore(TortureMember member, String name, Path snapshot)
            throws IOException, InterruptedException {
        return run(member, snapshot, List.of("restore", name, "--confirm=" + name));
    }

    private Outcome run(TortureMember member, Path snapshot, List<String> words)
            throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of(launcher, "ctl", "keyspace"));
        command.addAll(words);
        command.addAll(List.of("--from=" + snapshot, "--timeout=20s", "--write-out=json"));
        // On a busy machine, a new JVM's first call can exceed the default timeouts.
        command.addAll(List.of("--dial-timeout=15s", "--command-timeout=15s"));
        command.addAll(member.ctlFlags());
        Path out = Path.of(snapshot + ".out");
        Path errors = Path.of(snapshot + ".errors");
        ProcessBuilder builder =
                new ProcessBuilder(command)
                        .redirectOutput(out.toFile())
                        .redirectError(errors.toFile());
        // Drop the user's ETCDCTL_ variables, which are meant for another cluster.
        builder.environment().keySet().removeIf(name -> name.startsWith("ETCDCTL_"));
        builder.environment().put("TMPDIR", String.valueOf(snapshot.getParent()));
        Process process = reaper.start(builder);
        try {
            if (!process.waitFor(TIMEOUT) || process.exitValue() != 0) {
                throw new IOException(extractError(Files.readString(errors)));
            }
        } finally {
            process.destroyForcibly();
        }
        // The tool's JSON has the same field names as an Outcome, so it can be decoded as one.
        return InsightCalls.decode(StringValue.of(Files.readString(out)), Outcome.class);
    }

    /**
     * Finds the error in what ctl has printed. It leaves out the warnings, because they may quote a
     * refusal that did not end the command.
     */
    static String extractError(String errors) {
        int last = ("\n" + errors).lastIndexOf("\nError: ");
        // The tenant recognizes an unknown outcome by this phrase.
        return last < 0
                ? "ctl has named no error, so the change "
                        + Tenant.UNKNOWN_OUTCOME_PHRASE
                        + ": "
                        + errors.strip()
                : "ctl: " + errors.substring(last).strip();
    }
}
