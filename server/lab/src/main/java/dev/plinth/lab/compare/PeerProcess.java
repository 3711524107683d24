package dev.plinth.lab.compare;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * A server under test: a new member on loopback, with its resource usage according to the kernel.
 */
final class PeerProcess implements AutoCloseable {
    private static final String READY = "ready to serve client requests";

    /** A start with ten million keys may take minutes. */
    private static final int START_LIMIT_SECONDS = 600;

    private static final int STOP_LIMIT_SECONDS = 30;

    /** Linux reports CPU times in hundredths of a second. */
    private static final double TICKS_PER_SECOND = 100;

    private static final int SECTOR_BYTES = 512;

    private final String name;
    private final List<String> words;
    private final String endpoint;
    private final Path deviceStatistics;

    /** The latest process. Volatile because another thread may read its memory usage. */
    private volatile Process process;

    private PeerProcess(String name, List<String> words, Path folder, String endpoint)
            throws IOException {
        this.name = name;
        this.words = words;
        this.endpoint = endpoint;
        this.deviceStatistics = statisticsOf(folder);
        this.process = launch(words);
    }

    /**
     * Starts {@code command}, whose words are separated by spaces, with an empty data directory in
     * {@code folder}. Returns when the log says that the server is ready.
     *
     * @param client host and port for clients
     * @param self this member's part of {@code cluster}
     * @param cluster all members as {@code name=peer-url}, separated by commas
     * @throws IOException with the end of the log if the server does not start
     */
    static PeerProcess start(
            String name, String command, Path folder, String client, String self, String cluster)
            throws IOException, InterruptedException {
        int equals = self.indexOf('=');
        String member = self.substring(0, equals);
        String peer = self.substring(equals + 1);
        List<String> words = new ArrayList<>(Arrays.asList(command.trim().split("\\s+")));
        words.addAll(
                List.of(
                        "--name=" + member,
                        "--data-dir=" + folder.resolve(member + ".etcd"),
                        "--listen-client-urls=http://" + client,
                        "--advertise-client-urls=http://" + client,
                        "--listen-peer-urls=" + peer,
                        "--initial-advertise-peer-urls=" + peer,
                        "--initial-cluster=" + cluster));
        PeerProcess started = new PeerProcess(name, words, folder, client);
        started.awaitReady();
        return started;
    }

    /**
     * Stops the server with a signal, as an operator does, and starts it again with its data.
     *
     * @return nanoseconds from the start of the process until its log says that it is ready
     * @throws IOException if it does not start
     */
    long restart() throws IOException, InterruptedException {
        close();
        long start = System.nanoTime();
        process = launch(words);
        awaitReady();
        return System.nanoTime() - start;
    }

    /** Suspends the process, as if its machine had stalled. Its sockets stay open. */
    void pause() throws IOException, InterruptedException {
        signal("STOP");
    }

    /** Resumes the process. */
    void resume() throws IOException, InterruptedException {
        signal("CONT");
    }

    private void signal(String name) throws IOException, InterruptedException {
        int exit = new ProcessBuilder("kill", "-" + name, "" + pid()).inheritIO().start().waitFor();
        if (exit != 0) {
            throw new IOException(
                    String.format(Locale.ROOT, "kill -%s %d: exit code %d", name, pid(), exit));
        }
    }

    private static Process launch(List<String> words) throws IOException {
        return new ProcessBuilder(words).redirectOutput(ProcessBuilder.Redirect.DISCARD).start();
    }

    private void awaitReady() throws IOException, InterruptedException {
        Process launched = process;
        List<String> log = new ArrayList<>();
        CompletableFuture<Boolean> ready = new CompletableFuture<>();
        Thread.ofVirtual().start(() -> follow(launched, log, ready));
        try {
            ready.get(START_LIMIT_SECONDS, TimeUnit.SECONDS);
        } catch (ExecutionException | TimeoutException e) {
            launched.destroyForcibly();
            synchronized (log) {
                throw new IOException(
                        name
                                + " did not start:\n"
                                + String.join(
                                        "\n",
                                        log.subList(Math.max(0, log.size() - 20), log.size())),
                        e);
            }
        }
    }

    private static void follow(
            Process process, List<String> log, CompletableFuture<Boolean> ready) {
        try (BufferedReader lines =
                new BufferedReader(
                        new InputStreamReader(process.getErrorStream(), StandardCharsets.UTF_8))) {
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                if (line.contains(READY)) {
                    ready.complete(true);
                }
                // Later lines are only read so that the server does not block on a full pipe.
                if (!ready.isDone()) {
                    synchronized (log) {
                        log.add(line);
                    }
                }
            }
            ready.completeExceptionally(new IOException("the process has ended"));
        } catch (IOException e) {
            ready.completeExceptionally(e);
        }
    }

    /** Where the kernel counts what is written to the folder's disk. */
    private static Path statisticsOf(Path folder) throws IOException {
        long device = ((Number) Files.getAttribute(folder, "unix:dev")).longValue();
        // Linux distributes both numbers over the bits like this.
        long major = (device >>> 8) & 0xfff;
        long minor = (device & 0xff) | ((device >>> 12) & 0xfff00);
        return Path.of(String.format(Locale.ROOT, "/sys/dev/block/%d:%d/stat", major, minor));
    }

    long pid() {
        return process.pid();
    }

    String name() {
        return name;
    }

    String endpoint() {
        return endpoint;
    }

    /** CPU time so far, user and system. */
    double cpuSeconds() throws IOException {
        String stat = Files.readString(proc("stat"));
        // The program's name, in parentheses, comes before these fields and may contain spaces.
        // Fields 11 and 12 are the times in user and system mode.
        String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
        return (Long.parseLong(fields[11]) + Long.parseLong(fields[12])) / TICKS_PER_SECOND;
    }

    /** Peak resident memory so far, including mapped files. */
    long peakResidentBytes() throws IOException {
        return statusKilobytes("VmHWM:") * 1024;
    }

    /** Current resident memory, including mapped files. */
    long residentBytes() throws IOException {
        return statusKilobytes("VmRSS:") * 1024;
    }

    /** Current resident memory without mapped files. */
    long anonymousBytes() throws IOException {
        return (statusKilobytes("RssAnon:") + statusKilobytes("RssShmem:")) * 1024;
    }

    /**
     * Bytes written to the device of the data directory, by any process; 0 if the device has no
     * statistics.
     */
    long deviceBytesWritten() throws IOException {
        if (!Files.exists(deviceStatistics)) {
            return 0;
        }
        String[] fields = Files.readString(deviceStatistics).trim().split("\\s+");
        return Long.parseLong(fields[6]) * SECTOR_BYTES; // sectors written
    }

    private long statusKilobytes(String label) throws IOException {
        for (String line : Files.readAllLines(proc("status"))) {
            if (line.startsWith(label)) {
                return Long.parseLong(line.substring(label.length()).replaceAll("[^0-9]", ""));
            }
        }
        return 0;
    }

    private Path proc(String file) {
        return Path.of("/proc", String.valueOf(process.pid()), file);
    }

    /** Sends the signal to stop, and does not wait. */
    void askToStop() {
        process.destroy();
    }

    @Override
    public void close() throws IOException {
        askToStop();
        try {
            if (!process.waitFor(STOP_LIMIT_SECONDS, TimeUnit.SECONDS)) {
                process.destroyForcibly();
            }
        } catch (InterruptedException e) {
            process.destroyForcibly();
            Thread.currentThread().interrupt();
        }
    }
}
