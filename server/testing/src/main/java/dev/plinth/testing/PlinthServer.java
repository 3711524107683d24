package dev.plinth.testing;

import dev.plinth.client.PlinthClient;
import dev.plinth.server.boot.EmbeddedMember;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.LogSink;
import dev.plinth.server.sockets.FreePorts;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A Plinth member, or a cluster of several, inside this JVM. It uses free loopback ports and
 * temporary data, and closing it removes everything. Any thread may call its methods, one at a
 * time.
 *
 * <p>By default nothing is synced to disk and election timeouts are short: this is for tests, not
 * for data.
 */
public final class PlinthServer implements AutoCloseable {
    /**
     * The maximum number of start attempts. If another program has taken one of the ports, the next
     * attempt uses new ones.
     */
    private static final int START_ATTEMPTS_MAX = 5;

    private static final Duration START_TIMEOUT = Duration.ofMinutes(1);

    /** A member, running or stopped. */
    private static final class Slot {
        final String name;
        final Path data;

        /** The port for clients, and then the port for peers. */
        final FreePorts ports;

        @Nullable EmbeddedMember running;

        Slot(String name, Path data, FreePorts ports) {
            this.name = name;
            this.data = data;
            this.ports = ports;
        }

        String endpoint() {
            return "127.0.0.1:" + ports.get(0);
        }

        String peerUrl() {
            return "http://127.0.0.1:" + ports.get(1);
        }
    }

    private final Builder settings;
    private final Path root;
    private final boolean isTemporary;
    private final LogSink sink;
    private final List<Slot> slots = new ArrayList<>();

    /** A sentence that names the first member which has failed; null if none has. */
    private final AtomicReference<@Nullable String> failure = new AtomicReference<>();

    private @Nullable PlinthClient client;

    private PlinthServer(Builder settings, Path root, boolean isTemporary) {
        this.settings = settings;
        this.root = root;
        this.isTemporary = isTemporary;
        this.sink =
                new LogSink(
                        InstantSource.system(),
                        ZoneId.systemDefault(),
                        new LogSink.Settings(
                                LogLevel.INFO,
                                LogSink.Format.CONSOLE,
                                settings.log == null ? List.of() : List.of(settings.log)));
    }

    /** Starts one member with default settings. It accepts requests when this method returns. */
    public static PlinthServer start() {
        return builder().start();
    }

    /** Starts building a server. */
    public static Builder builder() {
        return new Builder();
    }

    /** Returns the address of the first member, {@code host:port}. */
    public String endpoint() {
        return slots.getFirst().endpoint();
    }

    /** Returns the addresses of all members, {@code host:port}, in order of their numbers. */
    public List<String> endpoints() {
        return slots.stream().map(slot -> slot.endpoint()).toList();
    }

    /**
     * Returns a client for all members. It is created on the first call and closed with the server.
     */
    public PlinthClient client() {
        PlinthClient current = client;
        if (current == null) {
            String[] all = endpoints().toArray(String[]::new);
            current = LibraryVersions.withVersionHint(() -> PlinthClient.of(all));
            client = current;
        }
        return current;
    }

    /**
     * Stops a member cleanly and keeps its data.
     *
     * @param number 0 for the first member
     */
    public void stopMember(int number) {
        Slot slot = slots.get(number);
        EmbeddedMember running = slot.running;
        slot.running = null;
        if (running != null) {
            running.close();
        }
    }

    /**
     * Starts a stopped member again with its data.
     *
     * @param number 0 for the first member
     * @throws IllegalStateException if it is running or cannot be started
     */
    public void startMember(int number) {
        Slot slot = slots.get(number);
        if (slot.running != null) {
            throw new IllegalStateException(slot.name + " runs");
        }
        try {
            launch(slot);
            awaitServing(slot);
        } catch (StartException e) {
            throw new IllegalStateException(slot.name + " cannot be started", e);
        }
    }

    private void launch(Slot slot) throws StartException {
        slot.running =
                EmbeddedMember.start(
                        flags(slot),
                        sink,
                        end -> {
                            // Only FAILED is recorded. A member may also stop because a test has
                            // removed it from the cluster. If it stops before it serves,
                            // awaitServing reports that.
                            if (end == EmbeddedMember.EndReason.FAILED) {
                                failure.compareAndSet(null, slot.name + " failed and stopped");
                            }
                        });
    }

    private static void awaitServing(Slot slot) throws StartException {
        EmbeddedMember running = slot.running;
        if (running == null) {
            throw new StartException(slot.name + " was not started");
        }
        try {
            running.awaitServing(START_TIMEOUT);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new StartException("interrupted", e);
        }
    }

    private List<String> flags(Slot slot) {
        Map<String, String> flags = new LinkedHashMap<>();
        boolean isAlone = slots.size() == 1;
        flags.put("name", slot.name);
        flags.put("data-dir", slot.data.toString());
        flags.put("listen-client-urls", "http://" + slot.endpoint());
        flags.put("advertise-client-urls", "http://" + slot.endpoint());
        flags.put("listen-peer-urls", slot.peerUrl());
        flags.put("initial-advertise-peer-urls", slot.peerUrl());
        flags.put(
                "initial-cluster",
                String.join(
                        ",", slots.stream().map(one -> one.name + "=" + one.peerUrl()).toList()));
        flags.put("initial-cluster-token", root.getFileName().toString());
        // A single member needs no votes, so its timeouts can be very short. Several members need
        // longer ones, because a member may have to wait for a CPU core.
        flags.put("heartbeat-interval", isAlone ? "10" : "50");
        flags.put("election-timeout", isAlone ? "100" : "500");
        flags.put("unsafe-no-fsync", String.valueOf(!settings.isDurable));
        flags.putAll(settings.flags);
        return flags.entrySet().stream()
                .map(flag -> "--" + flag.getKey() + "=" + flag.getValue())
                .toList();
    }

    private void startAll() throws StartException {
        for (Slot slot : slots) {
            launch(slot);
        }
        for (Slot slot : slots) {
            awaitServing(slot);
        }
    }

    private void stopAll() {
        PlinthClient current = client;
        client = null;
        if (current != null) {
            current.close();
        }
        for (int number = 0; number < slots.size(); number++) {
            stopMember(number);
        }
    }

    /**
     * Stops all members and deletes temporary data.
     *
     * @throws IllegalStateException if a member had failed and could not continue
     */
    @Override
    public void close() {
        stopAll();
        slots.forEach(slot -> slot.ports.close());
        if (isTemporary) {
            deleteRecursively(root);
        }
        String why = failure.get();
        if (why != null) {
            throw new IllegalStateException(why + "; for its log, set Builder.log");
        }
    }

    private static void deleteRecursively(Path folder) {
        if (!Files.exists(folder)) {
            return;
        }
        try (Stream<Path> files = Files.walk(folder)) {
            for (Path file : files.sorted(java.util.Comparator.reverseOrder()).toList()) {
                Files.delete(file);
            }
        } catch (IOException e) {
            throw new UncheckedIOException("temporary data cannot be removed", e);
        }
    }

    /** Builds a server. */
    public static final class Builder {
        private final Map<String, String> flags = new LinkedHashMap<>();
        private int members = 1;
        private boolean isDurable;
        private @Nullable Path dataDir;
        private @Nullable OutputStream log;

        private Builder() {}

        /** Sets the number of members. Default: 1. */
        public Builder members(int count) {
            if (count < 1) {
                throw new IllegalArgumentException("members must be at least 1, not " + count);
            }
            members = count;
            return this;
        }

        /**
         * Keeps the data in this folder, so that a later server can continue with it. Only for a
         * single member, because the members of a cluster remember each other's ports, which change
         * with every start.
         */
        public Builder dataDir(Path folder) {
            dataDir = folder;
            return this;
        }

        /** Syncs writes to disk before they are acknowledged. */
        public Builder durable() {
            isDurable = true;
            return this;
        }

        /**
         * Sets a flag of {@code plinth server} for all members. It overrides the flags that this
         * class sets.
         *
         * @param name without dashes
         */
        public Builder flag(String name, String value) {
            flags.put(name, value);
            return this;
        }

        /**
         * Sets where members write their log; by default they log nothing. The stream is not
         * closed.
         */
        public Builder log(OutputStream target) {
            log = target;
            return this;
        }

        /**
         * Starts the members. They accept requests when this method returns.
         *
         * @throws IllegalStateException if they cannot be started. If the project has unsuitable
         *     versions of the server's libraries, the message names them.
         */
        public PlinthServer start() {
            if (members > 1 && dataDir != null) {
                throw new IllegalStateException("a data folder requires a single member");
            }
            return LibraryVersions.withVersionHint(this::startOnFreePorts);
        }

        private PlinthServer startOnFreePorts() {
            for (int attempt = 1; ; attempt++) {
                PlinthServer server = createUnstarted();
                try {
                    server.startAll();
                    return server;
                } catch (StartException e) {
                    server.close();
                    boolean isPortTaken =
                            String.valueOf(e.getMessage()).contains("address already in use");
                    if (!isPortTaken || attempt == START_ATTEMPTS_MAX) {
                        throw new IllegalStateException("the server cannot be started", e);
                    }
                } catch (RuntimeException | Error e) {
                    // Closes the server, and keeps the first failure if that fails too.
                    try (server) {
                        throw e;
                    }
                }
            }
        }

        private PlinthServer createUnstarted() {
            Path folder = dataDir;
            PlinthServer server;
            try {
                server =
                        folder == null
                                ? new PlinthServer(
                                        this,
                                        Files.createTempDirectory("plinth-test"),
                                        /* isTemporary= */ true)
                                : new PlinthServer(this, folder, /* isTemporary= */ false);
            } catch (IOException e) {
                throw new UncheckedIOException("no folder for temporary data", e);
            }
            try {
                for (int number = 1; number <= members; number++) {
                    String name = "m" + number;
                    server.slots.add(
                            new Slot(name, server.root.resolve(name), FreePorts.reserve(2)));
                }
            } catch (IOException e) {
                server.close();
                throw new UncheckedIOException("no free ports on loopback", e);
            }
            return server;
        }
    }
}
