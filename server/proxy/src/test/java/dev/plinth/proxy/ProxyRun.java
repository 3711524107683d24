package dev.plinth.proxy;

import dev.plinth.cli.Console;
import dev.plinth.server.boot.discovery.NameService;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.LogSink;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/** Runs command lines of {@code etcd} in this process. The test sets what DNS answers. */
final class ProxyRun implements NameService {
    private final ByteArrayOutputStream out = new ByteArrayOutputStream();
    private final ByteArrayOutputStream err = new ByteArrayOutputStream();
    private final ByteArrayOutputStream log = new ByteArrayOutputStream();
    private final Map<String, List<Target>> records = new HashMap<>();
    private final CountDownLatch ready = new CountDownLatch(1);

    ProxyRun with(String name, Target... targets) {
        records.put(name, List.of(targets));
        return this;
    }

    Log log() {
        return new Log(
                new LogSink(
                        InstantSource.fixed(Instant.EPOCH),
                        ZoneOffset.UTC,
                        new LogSink.Settings(LogLevel.INFO, LogSink.Format.JSON, List.of(log))),
                "");
    }

    ProxyContext context(String... words) {
        return new ProxyContext(
                Console.of(InputStream.nullInputStream(), out, err),
                log(),
                this,
                List.of(words),
                () -> {},
                ready::countDown);
    }

    int run(String... words) {
        return ProxyTool.run(context(words));
    }

    /** A command that runs until it is closed. */
    final class Running implements AutoCloseable {
        private final Thread thread;

        private Running(List<String> words) {
            // Only virtual threads can be interrupted while they wait for a connection.
            thread = Thread.ofVirtual().start(() -> run(words.toArray(String[]::new)));
        }

        void awaitReady() throws InterruptedException {
            if (!ready.await(1, TimeUnit.MINUTES)) {
                throw new AssertionError("does not serve: " + err() + logged());
            }
        }

        @Override
        public void close() {
            thread.interrupt();
            try {
                thread.join();
            } catch (InterruptedException _) {
                Thread.currentThread().interrupt();
            }
        }
    }

    Running start(List<String> words) {
        return new Running(words);
    }

    String out() {
        return out.toString(StandardCharsets.UTF_8);
    }

    String err() {
        return err.toString(StandardCharsets.UTF_8);
    }

    String logged() {
        return log.toString(StandardCharsets.UTF_8);
    }

    @Override
    public List<Target> srvRecords(String name) throws IOException {
        List<Target> found = records.get(name);
        if (found == null) {
            throw new IOException("lookup " + name + ": no such host");
        }
        return found;
    }

    @Override
    public List<InetAddress> addresses(String host) throws IOException {
        return List.of(InetAddress.getAllByName(host));
    }
}
