package dev.plinth.jmh.pagestore;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/**
 * Starts and controls one store of {@link StoreComparison}. Each runs in a process of its own, so
 * that it shares no heap and no compiled code with another. The process prints a line that
 * describes the store. Then it reads one command per line, and answers each with two numbers: the
 * nanoseconds that the command took, and a checksum of the data that it has read (0 if it reads
 * nothing). The process exits when its input ends.
 *
 * <pre>
 * open, open-durable        opens the store in the folder "data". Only the second one syncs commits
 * close
 * settle                    finishes all writing
 * begin-reader, end-reader  a read transaction stays open between these
 * scan                      reads all records
 * </pre>
 *
 * <p>The other commands take {@code COUNT ORDER VALUE_BYTES VERSION FROM TO BATCH}. The first four
 * are the arguments for {@link Records}, which generates keys and values. FROM and TO select a
 * range of these records.
 *
 * <pre>
 * put, delete               in transactions of BATCH records
 * get, get-twice            in one transaction, or half of them in each of two threads
 * get-each, copy-each       each in its own transaction, see {@link Store}
 * </pre>
 */
final class StoreProcess implements AutoCloseable {
    record Answer(long nanos, long checksum) {}

    private final String name;
    private final Path data;
    private final Process process;
    private final Writer commands;
    private final BufferedReader answers;
    private final String description;

    /**
     * Starts the process.
     *
     * @param directory the process's working directory. It must exist, and be only for this store
     */
    StoreProcess(String name, Path directory, List<String> command) throws IOException {
        this.name = name;
        this.data = Files.createDirectory(directory.resolve("data"));
        this.process =
                new ProcessBuilder(command)
                        .directory(directory.toFile())
                        .redirectError(ProcessBuilder.Redirect.INHERIT)
                        .start();
        this.commands = process.outputWriter();
        this.answers = process.inputReader();
        this.description = readLine("its start");
    }

    String name() {
        return name;
    }

    String description() {
        return description;
    }

    Answer run(String command) throws IOException {
        String step = "\"" + command + "\"";
        try {
            commands.write(command + "\n");
            commands.flush();
        } catch (IOException e) {
            throw new IOException(name + " has ended before " + step, e);
        }
        String line = readLine(step);
        // A JVM that crashes reports that on its standard output.
        if (!line.matches("[0-9]+ -?[0-9]+")) {
            throw new IOException(name + " has failed during " + step + ", and printed: " + line);
        }
        String[] words = line.split(" ");
        return new Answer(Long.parseLong(words[0]), Long.parseLong(words[1]));
    }

    /** Runs a command that reads, and returns its nanoseconds if its checksum is right. */
    long runCheckedRead(String command, long expectedChecksum) throws IOException {
        Answer answer = run(command);
        if (answer.checksum != expectedChecksum) {
            throw new IOException(
                    "%s gave the checksum %d for \"%s\" instead of %d"
                            .formatted(name, answer.checksum, command, expectedChecksum));
        }
        return answer.nanos;
    }

    /**
     * Reads the next line of the process. {@code step} says what it was doing, for the error
     * message.
     */
    private String readLine(String step) throws IOException {
        String line = answers.readLine();
        if (line == null) {
            throw new IOException(name + " has failed during " + step);
        }
        return line;
    }

    /** The size of the store's files. Send the command "close" first. */
    long fileBytes() throws IOException {
        try (Stream<Path> files = Files.list(data)) {
            return files.mapToLong(file -> file.toFile().length()).sum();
        }
    }

    /** Deletes the store's files. Send the command "close" first. */
    void clear() throws IOException {
        BenchFolder.delete(data);
        Files.createDirectory(data);
    }

    /** Ends the process. Its files are worthless by now, so it need not close them. */
    @Override
    public void close() {
        process.destroy();
        process.onExit().join();
    }
}
