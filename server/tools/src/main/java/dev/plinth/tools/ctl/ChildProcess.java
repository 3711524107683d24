package dev.plinth.tools.ctl;

import dev.plinth.cli.Console;
import dev.plinth.cli.GoText;
import dev.plinth.cli.RawProcessInput;
import dev.plinth.cli.UserVariables;
import dev.plinth.text.RawText;
import dev.plinth.walio.io.ChildProgram;
import dev.plinth.walio.io.PosixException;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Runs the user's program for {@code ctl lock} and {@code ctl watch}. As with etcdctl, the program
 * gets no input and inherits this process's output streams. So {@link #run} returns as soon as the
 * program exits, even if the reader of the output has gone or a daemon keeps the streams open.
 *
 * <p>If the command runs inside another Java program, the output is copied to the command's console
 * instead, and the user's program inherits that process's input.
 */
final class ChildProcess {
    private static final int BUFFER_BYTES = 8192;

    /**
     * How the program ended.
     *
     * @param exitCode its exit code; 0 if a signal ended it
     * @param signal the signal's number; 0 if there was none
     */
    record ExitStatus(int exitCode, int signal) {
        boolean isSuccess() {
            return exitCode == 0 && signal == 0;
        }

        boolean isSignalled() {
            return signal != 0;
        }

        /** The text that etcdctl, a Go program, prints for this status. */
        String text() {
            return isSignalled() ? "signal: " + signalName(signal) : "exit status " + exitCode;
        }

        private static String signalName(int number) {
            return switch (number) {
                case 1 -> "hangup";
                case 2 -> "interrupt";
                case 3 -> "quit";
                case 4 -> "illegal instruction";
                case 5 -> "trace/breakpoint trap";
                case 6 -> "aborted";
                case 7 -> "bus error";
                case 8 -> "floating point exception";
                case 9 -> "killed";
                case 10 -> "user defined signal 1";
                case 11 -> "segmentation fault";
                case 12 -> "user defined signal 2";
                case 13 -> "broken pipe";
                case 14 -> "alarm clock";
                case 15 -> "terminated";
                case 16 -> "stack fault";
                case 24 -> "CPU time limit exceeded";
                case 25 -> "file size limit exceeded";
                case 26 -> "virtual timer expired";
                case 27 -> "profiling timer expired";
                case 29 -> "I/O possible";
                case 30 -> "power failure";
                case 31 -> "bad system call";
                default -> "signal " + number;
            };
        }
    }

    private final List<String> commandLine;
    private final Map<String, String> variables;

    /**
     * Prepares to run a program.
     *
     * @param commandLine the program and its arguments
     * @param variables added to the inherited environment
     */
    ChildProcess(List<String> commandLine, Map<String, String> variables) {
        this.commandLine = List.copyOf(commandLine);
        this.variables = Map.copyOf(variables);
    }

    private Map<String, String> environment() {
        Map<String, String> environment = new LinkedHashMap<>(RawProcessInput.environment());
        // Undo the changes that the launcher script has made for the JVM, such as to LC_ALL.
        UserVariables.restore(environment);
        environment.putAll(variables);
        return environment;
    }

    /**
     * Runs the program and waits until it ends.
     *
     * @throws IOException if it does not start, with etcdctl's message
     */
    ExitStatus run(Console console) throws IOException {
        console.flush();
        ChildProgram program = start(console.usesProcessStreams());
        // If the program inherits the output, both streams are empty, and the copying ends at once.
        Thread stderrCopier =
                Thread.ofVirtual().start(() -> copy(program.errors(), console::writeError));
        copy(
                program.output(),
                bytes -> {
                    console.write(bytes);
                    console.flush();
                });
        try {
            stderrCopier.join();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            ProcessHandle.of(program.pid()).ifPresent(ProcessHandle::destroy);
            throw new IOException("interrupted", e);
        }
        ChildProgram.End end = program.await();
        return new ExitStatus(end.exitCode(), end.signal());
    }

    private ChildProgram start(boolean inheritsOutput) throws IOException {
        Path file = find(commandLine.getFirst());
        List<byte[]> arguments = commandLine.stream().map(RawText::encode).toList();
        List<byte[]> encodedEnvironment =
                environment().entrySet().stream()
                        .map(each -> RawText.encode(each.getKey() + "=" + each.getValue()))
                        .toList();
        try {
            return inheritsOutput
                    ? ChildProgram.startAttached(file, arguments, encodedEnvironment)
                    : ChildProgram.start(file, arguments, encodedEnvironment);
        } catch (PosixException e) {
            throw new IOException("fork/exec " + file + ": " + e.errno().text(), e);
        }
    }

    private static void copy(InputStream from, Consumer<byte[]> to) {
        try (from) {
            byte[] buffer = new byte[BUFFER_BYTES];
            for (int read = from.read(buffer); read >= 0; read = from.read(buffer)) {
                to.accept(Arrays.copyOf(buffer, read));
            }
        } catch (IOException | UncheckedIOException _) {
            // Stop copying. The program's next write finds the pipe closed, and the program decides
            // whether to end.
        }
    }

    /** Searches the folders in PATH for a program, unless its name contains a slash. */
    private static Path find(String name) throws IOException {
        if (name.contains("/")) {
            return Path.of(name);
        }
        for (String folder : System.getenv().getOrDefault("PATH", "").split(":")) {
            Path candidate = Path.of(folder.isEmpty() ? "." : folder, name);
            if (Files.isRegularFile(candidate) && Files.isExecutable(candidate)) {
                return candidate;
            }
        }
        throw new IOException(
                "exec: " + GoText.quote(name) + ": executable file not found in $PATH");
    }
}
