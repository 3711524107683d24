package dev.plinth.proxy;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import dev.plinth.api.etcdserverpb.Member;
import dev.plinth.client.Bytes;
import dev.plinth.client.EtcdException;
import dev.plinth.client.KeyRange;
import dev.plinth.client.KeyValue;
import dev.plinth.client.LossReason;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.Put;
import dev.plinth.client.WatchItem;
import dev.plinth.client.recipes.Mirror;
import dev.plinth.client.recipes.Session;
import dev.plinth.server.observability.Log;
import dev.plinth.tools.client.EtcdClient;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/**
 * The list of all proxies with the same {@code --resolver-prefix}, so that clients can find all of
 * them through any one. Each proxy registers itself with a key that disappears if the proxy dies.
 * Keys and values have the same format as in etcd's proxy. Thread-safe.
 */
final class ProxyDirectory implements AutoCloseable {
    private static final long PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final String ADDRESS = "Addr";
    private static final String METADATA = "Metadata";
    private static final String NAME = "name";

    private final PlinthClient client;
    private final Bytes prefix;
    private final Member self;
    private final Duration ttl;
    private final Log log;
    private volatile List<Member> registered = List.of();
    private volatile boolean isClosed;

    /**
     * @param client a client that sees the same keys as the proxy's clients; the directory closes
     *     it
     * @param self name and address of this proxy
     * @param ttl how long the key remains after the proxy has died
     */
    ProxyDirectory(PlinthClient client, String prefix, Member self, Duration ttl, Log log) {
        this.client = client;
        this.prefix = Bytes.of(prefix).concat("/");
        this.self = self;
        this.ttl = ttl;
        this.log = log;
    }

    /**
     * Registers this proxy and watches the others' keys until the directory is closed. Uses two
     * threads.
     */
    void start(Executor background) {
        background.execute(() -> repeat(this::register, "failed to create a session"));
        background.execute(() -> repeat(this::watchProxies, "failed to follow the other proxies"));
    }

    /** Returns all registered proxies, or only this one if none is registered yet. */
    List<Member> members() {
        List<Member> known = registered;
        return known.isEmpty() ? List.of(self) : known;
    }

    /**
     * Runs {@code step} again and again, with a pause in between, until the directory is closed.
     */
    private void repeat(Runnable step, String failureMessage) {
        while (!isClosed) {
            try {
                step.run();
            } catch (EtcdException e) {
                if (isClosed) {
                    return;
                }
                log.warn(failureMessage, "error", e.getMessage());
            }
            EtcdClient.pause(PAUSE_NANOS);
        }
    }

    /** Stops the threads. The key disappears when its lease expires. */
    @Override
    public void close() {
        isClosed = true;
        client.close();
    }

    /** Registers this proxy. Returns when the registration is lost. */
    private void register() {
        String address = self.getClientURLs(0);
        try (Session session = Session.open(client, ttl)) {
            var _ =
                    client.kv()
                            .put(
                                    Put.of(prefix.concat(address), Bytes.of(encode(self)))
                                            .lease(session.lease()));
            log.info(
                    "registered session with lease", "addr", address, "lease-ttl", ttl.toSeconds());
            LossReason reason = session.lost().join();
            if (reason != LossReason.CLOSED) {
                log.warn("session expired; possible network partition or server restart");
                log.warn("creating a new session to rejoin");
            }
        }
    }

    /** Reads the keys of all proxies, and then watches them. Blocks while it does so. */
    private void watchProxies() {
        Mirror.follow(client, KeyRange.prefix(prefix), new ProxyListUpdater());
    }

    /**
     * Updates the list of proxies from their keys: first from a full reading, and then from each
     * change.
     */
    private final class ProxyListUpdater implements Mirror.Sink {
        private final SortedMap<Bytes, Member> members = new TreeMap<>();

        @Override
        public void begin(long revision) {
            members.clear();
        }

        @Override
        public void item(KeyValue item) {
            decode(item.value().utf8())
                    .ifPresentOrElse(
                            member -> members.put(item.key(), member),
                            () -> members.remove(item.key()));
        }

        @Override
        public void complete(long revision) {
            registered = List.copyOf(members.values());
        }

        @Override
        public void change(WatchItem change) {
            switch (change) {
                case WatchItem.Put put -> item(put.now());
                case WatchItem.Delete delete -> members.remove(delete.key());
            }
            registered = List.copyOf(members.values());
        }
    }

    /** Encodes a proxy as the JSON value of its key. */
    static String encode(Member proxy) {
        JsonObject metadata = new JsonObject();
        metadata.addProperty(NAME, proxy.getName());
        JsonObject entry = new JsonObject();
        entry.addProperty("Op", 0); // etcd's clients expect the number that means "add"
        entry.addProperty(ADDRESS, proxy.getClientURLs(0));
        entry.addProperty(METADATA, metadata.toString());
        return entry.toString();
    }

    /**
     * Decodes the value of a key, which any program may have written. Empty if it contains no
     * address.
     */
    static Optional<Member> decode(String entry) {
        return field(entry, ADDRESS)
                .map(address ->
                        Member.newBuilder()
                                .setName(
                                        field(entry, METADATA)
                                                .flatMap(metadata -> field(metadata, NAME))
                                                .orElse(""))
                                .addClientURLs(address)
                                .build());
    }

    private static Optional<String> field(String json, String name) {
        try {
            JsonElement parsed = JsonParser.parseString(json);
            JsonElement value = parsed.isJsonObject() ? parsed.getAsJsonObject().get(name) : null;
            return value != null && value.isJsonPrimitive()
                    ? Optional.of(value.getAsString())
                    : Optional.empty();
        } catch (JsonParseException _) {
            return Optional.empty();
        }
    }
}
