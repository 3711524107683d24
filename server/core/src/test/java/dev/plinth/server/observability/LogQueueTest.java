package dev.plinth.server.observability;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.OutputStream;
import java.time.Instant;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class LogQueueTest {
    private final List<Thread> writers = new CopyOnWriteArrayList<>();
    private final Target target = new Target();
    private final Counter dropped = new Counter();
    private final LogQueue queue =
            new LogQueue(target, lines -> ("lost " + lines).getBytes(UTF_8), dropped, this::writer);

    /** Blocks until it is opened. */
    private static final class Target extends OutputStream {
        final List<String> lines = new CopyOnWriteArrayList<>();
        final CompletableFuture<Void> entered = new CompletableFuture<>();
        final CompletableFuture<Void> opened = new CompletableFuture<>();
        final CompletableFuture<Void> hasLast = new CompletableFuture<>();
        volatile boolean isFull;

        @Override
        public void write(int one) {
            throw new AssertionError("a line must be written at once");
        }

        @Override
        public void write(byte[] bytes, int offset, int length) throws IOException {
            entered.complete(null);
            opened.join();
            if (isFull) {
                throw new IOException("No space left on device");
            }
            lines.add(new String(bytes, offset, length, UTF_8).strip());
            if (lines.getLast().contains("\"last\"")) {
                hasLast.complete(null);
            }
        }
    }

    private Thread writer(Runnable work) {
        Thread thread = Thread.ofPlatform().daemon().unstarted(work);
        writers.add(thread);
        return thread;
    }

    @AfterEach
    void endWriters() throws InterruptedException {
        target.opened.complete(null);
        for (Thread writer : writers) {
            writer.interrupt();
            writer.join();
        }
    }

    private void add(String text, int bytes) throws IOException {
        queue.write((text + " ".repeat(bytes - text.length())).getBytes(UTF_8));
    }

    private void awaitWritten() throws InterruptedException {
        assertThat(queue.awaitWritten(Long.MAX_VALUE)).isPositive();
    }

    @Test
    void olderLinesBeyondTheLimitAreCountedInTheirPlace() throws Exception {
        add("first", 10);
        target.entered.join();
        for (int i = 1; i <= 6; i++) {
            add("line " + i, LogQueue.WAITING_BYTES_MAX / 4);
        }
        assertThat(dropped.value()).isEqualTo(3);

        target.opened.complete(null);
        awaitWritten();

        assertThat(target.lines).containsExactly("first", "lost 3", "line 4", "line 5", "line 6");
    }

    @Test
    void lineThatIsLongerThanTheLimitIsWritten() throws Exception {
        target.opened.complete(null);

        add("long", 2 * LogQueue.WAITING_BYTES_MAX);
        awaitWritten();

        assertThat(target.lines).containsExactly("long");
    }

    @Test
    void refusedLinesAreReportedOnceWhenTheTargetWorksAgain() throws Exception {
        target.opened.complete(null);
        target.isFull = true;
        add("one", 10);
        add("two", 10);
        awaitWritten();

        target.isFull = false;
        add("three", 10);
        add("four", 10);
        awaitWritten();

        assertThat(target.lines).containsExactly("lost 2", "three", "four");
        assertThat(dropped.value()).isEqualTo(2);
    }

    @Test
    void blockedTargetHoldsUpNeitherAnotherOneNorTheEnd() throws Exception {
        Target working = new Target();
        working.opened.complete(null);
        LogSink sink =
                new LogSink(
                        InstantSource.fixed(Instant.EPOCH),
                        ZoneOffset.UTC,
                        new LogSink.Settings(
                                LogLevel.INFO, LogSink.Format.JSON, List.of(target, working)));
        sink.writeInBackground(this::writer);
        Log log = new Log(sink, "");
        log.info("first");
        target.entered.join();
        String text = "x".repeat(JsonText.TEXT_CHARS_MAX);
        log.info("long", "a", text, "b", text, "c", text, "d", text);
        log.fatal("last");

        log.drain();
        // It waits only for two seconds.
        working.hasLast.get();
        assertThat(target.lines).isEmpty();

        target.opened.complete(null);
        target.hasLast.get();
        assertThat(target.lines).hasSize(3);
        assertThat(target.lines.get(1)).contains("the log has dropped lines", "\"lines\":1");
        assertThat(target.lines.get(2)).contains("last");
    }
}
