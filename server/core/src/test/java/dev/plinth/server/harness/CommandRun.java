package dev.plinth.server.harness;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** The output and exit code of a finished command. */
public record CommandRun(List<String> command, String stdout, String stderr, int exitCode) {
    private static final Duration LIMIT = Duration.ofSeconds(60);

    public static CommandRun of(
            List<String> command, Map<String, String> environment, String stdin) {
        return of(command, environment, stdin, LIMIT);
    }

    /** Runs a command that needs more time than a single call of a tool, such as a script. */
    public static CommandRun of(
            List<String> command, Map<String, String> environment, String stdin, Duration limit) {
        ProcessBuilder builder = new ProcessBuilder(command);
        builder.environment().putAll(environment);
        try {
            Process process = builder.start();
            CompletableFuture<String> stdout = readAll(process.getInputStream());
            CompletableFuture<String> stderr = readAll(process.getErrorStream());
            try (var in = process.getOutputStream()) {
                in.write(stdin.getBytes(StandardCharsets.UTF_8));
            }
            if (!process.waitFor(limit.toSeconds(), TimeUnit.SECONDS)) {
                process.destroyForcibly();
                throw new AssertionError(
                        command + " did not end within " + limit + ": " + stderr.join());
            }
            return new CommandRun(command, stdout.join(), stderr.join(), process.exitValue());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new AssertionError(e);
        }
    }

    public static CommandRun of(String... command) {
        return of(List.of(command), Map.of(), "");
    }

    /** Returns this run, or throws an error with the output if the command failed. */
    public CommandRun succeeded() {
        if (exitCode != 0) {
            throw new AssertionError(command + " ended with " + exitCode + "\n" + stdout + stderr);
        }
        return this;
    }

    private static CompletableFuture<String> readAll(InputStream stream) {
        CompletableFuture<String> text = new CompletableFuture<>();
        Thread.ofVirtual()
                .start(() -> {
                    try (stream) {
                        text.complete(new String(stream.readAllBytes(), StandardCharsets.UTF_8));
                    } catch (IOException e) {
                        text.completeExceptionally(e);
                    }
                });
        return text;
    }
}
