package dev.plinth.lab.keyspaces;

import dev.plinth.lab.compare.PeerCluster;
import dev.plinth.lab.compare.PeerMeasurement;
import dev.plinth.lab.compare.PeerProcess;
import dev.plinth.lab.load.FirstWrites;
import dev.plinth.server.sockets.FreePorts;
import dev.plinth.tools.load.Latencies;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.stream.IntStream;

/**
 * The cluster that all keyspaces of {@code bench keyspaces} share. This class creates the
 * keyspaces, and times how they recover from restarts and kills. Keyspaces are numbered from 0, and
 * each has a port of its own.
 */
final class SharedCluster implements AutoCloseable {
    private static final Duration TIMEOUT = Duration.ofMinutes(3);

    /**
     * Longer than a keyspace needs to store its last put and to stop its raft heartbeats (to become
     * quiescent).
     */
    private static final Duration QUIESCENCE_TIME = Duration.ofSeconds(6);

    /**
     * The longest wait until all members lead about equally many keyspaces. A member that has
     * restarted gets its share after half a minute.
     */
    private static final Duration LEADER_BALANCE_TIMEOUT = Duration.ofSeconds(90);

    /**
     * The leaders count as balanced if no member leads more than this many keyspaces beyond its
     * share. If the cluster moves such a small surplus at all, it does so within {@link
     * #QUIESCENCE_TIME}.
     */
    private static final int SURPLUS_LEADERS_MAX = 32;

    private static final Duration POLL_INTERVAL = Duration.ofSeconds(2);

    private static final int FEW_CLIENTS = 4;

    private final PeerCluster cluster;
    private final List<PeerProcess> members;

    /** A connection to each member, for the calls that manage keyspaces. */
    private final List<KeyspaceAdminClient> operators;

    private final List<FreePorts> ports = new ArrayList<>();

    /**
     * The result of killing a member, with the time until each keyspace has acknowledged a put.
     *
     * @param leaderships how many keyspaces the member led when it was killed
     */
    record Failover(long leaderships, Latencies times) {}

    /**
     * Connects to all members.
     *
     * @throws IOException if the server has no keyspaces
     */
    SharedCluster(PeerCluster cluster) throws IOException {
        this.cluster = cluster;
        this.members = cluster.members();
        this.operators =
                members.stream().map(member -> new KeyspaceAdminClient(member.endpoint())).toList();
        try {
            // Open the connections now, so that the time of a creation does not include that.
            for (KeyspaceAdminClient operator : operators) {
                var _ = operator.leadershipCount();
            }
        } catch (IOException e) {
            close();
            throw e;
        }
    }

    int keyspaceCount() {
        return ports.size();
    }

    static String name(int keyspace) {
        return "bench-" + keyspace;
    }

    /** The connection to the member that creates this keyspace. The members take turns. */
    KeyspaceAdminClient operator(int keyspace) {
        return operators.get(keyspace % operators.size());
    }

    /** The keyspace's port on the member that has created it. */
    String endpoint(int keyspace) {
        return endpoint(keyspace, /* member= */ keyspace);
    }

    /**
     * The keyspace's port on a member. The member's number is taken modulo the number of members.
     */
    private String endpoint(int keyspace, int member) {
        return members.get(member % members.size()).host() + ":" + ports.get(keyspace).get(0);
    }

    List<String> endpoints() {
        return IntStream.range(0, keyspaceCount()).mapToObj(this::endpoint).toList();
    }

    /** The ports of all keyspaces on one member. */
    List<String> endpointsAt(int member) {
        return IntStream.range(0, keyspaceCount())
                .mapToObj(each -> endpoint(each, member))
                .toList();
    }

    /** Creates a keyspace. Returns the time until another member has acknowledged a put in it. */
    Latencies create(FirstWrites writes) throws IOException, InterruptedException {
        int keyspace = keyspaceCount();
        ports.add(FreePorts.reserve(1));
        long begin = System.nanoTime();
        operator(keyspace).create(name(keyspace), ports.getLast().get(0));
        return writes.putAndAwaitAll(
                List.of(endpoint(keyspace, /* member= */ keyspace + 1)), begin, TIMEOUT);
    }

    /** The raft term of the main store, which grows with each election. */
    long mainTerm() throws IOException {
        return operators.getFirst().mainTerm();
    }

    /**
     * Lets the keyspaces become idle, and then sends a put to each replica at once. Returns the
     * time until all are acknowledged.
     */
    Duration burst() throws IOException, InterruptedException {
        List<String> all = new ArrayList<>();
        for (int member = 0; member < members.size(); member++) {
            all.addAll(endpointsAt(member));
        }
        try (FirstWrites writes = new FirstWrites()) {
            writes.connect(all, TIMEOUT);
            Thread.sleep(QUIESCENCE_TIME);
            long begin = System.nanoTime();
            var _ = writes.putAndAwaitAll(all, begin, TIMEOUT);
            return Duration.ofNanos(System.nanoTime() - begin);
        }
    }

    /** Deletes the newest keyspace. */
    void deleteLast() throws IOException {
        operator(keyspaceCount() - 1).delete(name(keyspaceCount() - 1));
        ports.removeLast().close();
    }

    /**
     * Stops all members, and starts them again. Returns for each keyspace the time from then until
     * it has acknowledged a put.
     */
    Latencies restart() throws IOException, InterruptedException {
        cluster.stop();
        try (FirstWrites writes = new FirstWrites()) {
            long begin = System.nanoTime();
            for (PeerProcess member : members) {
                member.startAgain();
            }
            return writes.putAndAwaitAll(endpoints(), begin, TIMEOUT);
        }
    }

    /**
     * Restarts all members. Only a few keyspaces have a client, and all clients connect to the same
     * member. Returns the time from that member's readiness until the last of these keyspaces has
     * acknowledged a put; zero if all did so before the member was ready.
     */
    Duration restartForFewClients() throws IOException, InterruptedException {
        // Pick keyspaces whose numbers are far apart. Then some of them start late, whichever order
        // the members use.
        List<String> clientEndpoints =
                IntStream.rangeClosed(1, FEW_CLIENTS)
                        .mapToObj(client ->
                                endpoint(
                                        client * (keyspaceCount() - 1) / FEW_CLIENTS,
                                        /* member= */ 0))
                        .distinct()
                        .toList();
        cluster.stop();
        try (FirstWrites writes = new FirstWrites()) {
            for (PeerProcess member : members) {
                member.startAgain();
            }
            long begin = System.nanoTime();
            FutureTask<Latencies> puts =
                    new FutureTask<>(() -> writes.putAndAwaitAll(clientEndpoints, begin, TIMEOUT));
            Thread.startVirtualThread(puts);
            try {
                PeerProcess.awaitReady(members.subList(0, 1));
                long readyNanos = System.nanoTime() - begin;
                return Duration.ofNanos(Math.max(0, puts.get().slowestNanos() - readyNanos));
            } catch (ExecutionException e) {
                throw new IOException(Objects.requireNonNullElse(e.getCause(), e).getMessage(), e);
            } finally {
                puts.cancel(true);
            }
        }
    }

    /**
     * Starts the members that are down, and waits until every member serves every keyspace. After a
     * restart, a member may still be opening keyspaces that the other members serve already.
     */
    private void awaitAllReplicas(FirstWrites writes) throws IOException, InterruptedException {
        for (PeerProcess member : members) {
            if (!member.isRunning()) {
                member.startAgain();
            }
        }
        PeerProcess.awaitReady(members);
        for (int member = 0; member < members.size(); member++) {
            writes.connect(endpointsAt(member), TIMEOUT);
        }
    }

    /**
     * Returns how many keyspaces each member leads, once the leaders have stopped moving. Without
     * this wait, a kill would happen while leaderships move to the member that was restarted after
     * the previous kill.
     */
    private List<Long> settledLeaderships() throws IOException, InterruptedException {
        long deadlineNanos = System.nanoTime() + LEADER_BALANCE_TIMEOUT.toNanos();
        while (Collections.max(leaderships())
                        > keyspaceCount() / members.size() + SURPLUS_LEADERS_MAX
                && deadlineNanos - System.nanoTime() > 0) {
            PeerMeasurement.sleep(POLL_INTERVAL);
        }
        PeerMeasurement.sleep(QUIESCENCE_TIME);
        return leaderships();
    }

    private List<Long> leaderships() throws IOException {
        List<Long> leaderships = new ArrayList<>();
        for (KeyspaceAdminClient operator : operators) {
            leaderships.add(operator.leadershipCount());
        }
        return leaderships;
    }

    /**
     * Kills the member that leads the most keyspaces, and leaves it down until the next
     * measurement. The clients are at the other members.
     *
     * @param writes keeps the clients' connections from one kill to the next
     */
    Failover killMember(FirstWrites writes) throws IOException, InterruptedException {
        awaitAllReplicas(writes);
        List<Long> leaderships = settledLeaderships();
        long most = Collections.max(leaderships);
        int victim = leaderships.indexOf(most);
        // Spread the keyspaces' clients over the members other than the victim.
        List<String> survivorEndpoints =
                IntStream.range(0, keyspaceCount())
                        .mapToObj(each -> endpoint(each, victim + 1 + each % (members.size() - 1)))
                        .toList();
        long begin = System.nanoTime();
        // kill() returns when the process is gone, so no put passes before the signal takes effect.
        members.get(victim).kill();
        return new Failover(most, writes.putAndAwaitAll(survivorEndpoints, begin, TIMEOUT));
    }

    @Override
    public void close() {
        operators.forEach(KeyspaceAdminClient::close);
        // An orderly stop of hundreds of keyspaces takes long, and nobody needs their data.
        members.forEach(PeerProcess::kill);
        ports.forEach(FreePorts::close);
    }
}
