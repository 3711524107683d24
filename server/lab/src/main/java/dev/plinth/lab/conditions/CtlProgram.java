package dev.plinth.lab.conditions;

import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Runs a command line client that takes etcdctl's flags, such as {@code plinth ctl}, against a
 * cluster that a benchmark has started.
 *
 * @param command starts the client; its words are separated by spaces
 */
public record CtlProgram(String command) {
    /**
     * Runs the client against a local cluster, and returns its output and its errors.
     *
     * @param tls null for plain text
     * @throws IOException if the exit code is not 0
     */
    public String run(
            List<String> endpoints, @Nullable LoopbackCertificate tls, String... arguments)
            throws IOException, InterruptedException {
        List<String> words = new ArrayList<>(List.of(command.strip().split("\\s+")));
        words.add("--endpoints=" + String.join(",", endpoints));
        if (tls != null) {
            words.add("--cacert=" + tls.certificate());
            words.add("--cert=" + tls.certificate());
            words.add("--key=" + tls.key());
        }
        words.addAll(List.of(arguments));
        ProcessBuilder builder =
                new ProcessBuilder(words)
                        .redirectInput(new File("/dev/null"))
                        .redirectErrorStream(true);
        // These variables are meant for the user's own cluster.
        builder.environment().keySet().removeIf(name -> name.startsWith("ETCDCTL_"));
        Process process = builder.start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        if (process.waitFor() != 0) {
            throw new IOException(String.join(" ", words) + " failed: " + output.strip());
        }
        return output;
    }
}
