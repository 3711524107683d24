package dev.plinth.lab.torture.cluster;

import dev.plinth.client.Bytes;
import dev.plinth.client.CallOptions;
import dev.plinth.client.EtcdException;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.Range;
import dev.plinth.client.RetryPolicy;
import java.time.Duration;
import java.util.function.Supplier;

/**
 * Creates the clients with which a torture round calls one store through one member. The store is
 * the main store or a keyspace.
 */
public final class StoreAccess implements AutoCloseable {
    private static final Duration RESPONSE_TIMEOUT = Duration.ofSeconds(2);

    /**
     * The deadline of a new client's first call. It includes connecting, and perhaps a TLS
     * handshake with a member that has just started.
     */
    private static final Duration FIRST_RESPONSE_TIMEOUT = Duration.ofSeconds(8);

    private static final long RETRY_MILLIS = 250;

    private final TortureMember member;
    private final Supplier<PlinthClient.Builder> builderFactory;

    /**
     * The client for administration. {@link #awaitServing} replaces it each time the member comes
     * back.
     */
    private volatile PlinthClient client;

    StoreAccess(TortureMember member, Supplier<PlinthClient.Builder> builderFactory) {
        this.member = member;
        this.builderFactory = builderFactory;
        this.client = newClient();
    }

    public TortureMember member() {
        return member;
    }

    /** The member's name. */
    public String name() {
        return member.name();
    }

    /** Returns the builder of a new client that talks to this member only. */
    public PlinthClient.Builder clientBuilder() {
        return builderFactory.get();
    }

    /** A client that talks to this member only, for administration. */
    public PlinthClient client() {
        return client;
    }

    private PlinthClient newClient() {
        return clientBuilder().retry(RetryPolicy.NONE).defaultDeadline(RESPONSE_TIMEOUT).build();
    }

    /**
     * Waits until the member responds to a linearizable read. Returns false if it exits or takes
     * too long.
     */
    public boolean awaitServing(Duration timeout) throws InterruptedException {
        long deadlineNanos = System.nanoTime() + timeout.toNanos();
        while (true) {
            // Use a new client each time, because one that has failed waits for some seconds before
            // it reconnects.
            PlinthClient fresh = newClient();
            try {
                var _ =
                        fresh.with(CallOptions.DEFAULT.withDeadline(FIRST_RESPONSE_TIMEOUT))
                                .kv()
                                .range(Range.key(Bytes.of("ready")));
                PlinthClient old = client;
                client = fresh;
                old.close();
                return true;
            } catch (EtcdException _) {
                fresh.close();
                if (!member.isRunning() || System.nanoTime() > deadlineNanos) {
                    return false;
                }
                Thread.sleep(RETRY_MILLIS);
            }
        }
    }

    @Override
    public void close() {
        client.close();
    }

    @Override
    public String toString() {
        return name();
    }
}
