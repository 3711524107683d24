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
    private static final Duration LIMIT = Duration.ofMinutes(3);

    /** Longer than a keyspace needs to store its last put and to become quiescent. */
    private static final Duration QUIESCENCE_TIME = Duration.ofSeconds(6);

    /**
     * The longest wait for the leaders to spread. A member that has restarted gets its share of
     * them after half a minute.
     */
    private static final Duration SPREADING_LIMIT = Duration.ofSeconds(90);

    /**
     * A member may lead this many keyspaces beyond its share. Such a surplus moves to the others
     * within {@link #QUIESCENCE_TIME}, if it moves at all.
     */
    private static final int SURPLUS_LEADERS_MAX = 32;

    private static final Duration POLL = Duration.ofSeconds(2);

    private static final int WAITING_CLIENTS = 4;

    private final PeerCluster cluster;
    private final List<PeerProcess> members;
    private final List<Operator> operators;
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
        this.operators = members.stream().map(member -> new Operator(member.endpoint())).toList();
        try {
            // Open the connections now, so that the time of a creation does not include that.
            for (Operator operator : operators) {
                var _ = operator.leaderships();
            }
        } catch (IOException e) {
            close();
            throw e;
        }
    }

    int size() {
        return ports.size();
    }

    static String name(int keyspace) {
        return "bench-" + keyspace;
    }

    /** The connection to the member that creates this keyspace. The members take turns. */
    Operator operator(int keyspace) {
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
        return IntStream.range(0, size()).mapToObj(this::endpoint).toList();
    }

    /** The ports of all keyspaces on one member. */
    List<String> endpointsAt(int member) {
        return IntStream.range(0, size()).mapToObj(each -> endpoint(each, member)).toList();
    }

    /** Creates a keyspace. Returns the time until another member has acknowledged a put in it. */
    Latencies create(FirstWrites writes) throws IOException, InterruptedException {
        int keyspace = size();
        ports.add(FreePorts.reserve(1));
        long begin = System.nanoTime();
        operator(keyspace).create(name(keyspace), ports.getLast().get(0));
        return writes.await(List.of(endpoint(keyspace, /* member= */ keyspace + 1)), begin, LIMIT);
    }

    /** Deletes the newest keyspace. */
    void deleteLast() throws IOException {
        operator(size() - 1).delete(name(size() - 1));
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
            return writes.await(endpoints(), begin, LIMIT);
        }
    }

    /**
     * Restarts all members, with clients for only a few keyspaces, all at one member. Returns the
     * time from when that member is ready until each of these keyspaces has acknowledged a put;
     * zero if all did so before the member was ready.
     */
    Duration restartForFewClients() throws IOException, InterruptedException {
        // The numbers of these keyspaces are far apart, so some of them come late in any order in
        // which the members may start the keyspaces.
        List<String> few =
                IntStream.rangeClosed(1, WAITING_CLIENTS)
                        .mapToObj(client ->
                                endpoint(client * (size() - 1) / WAITING_CLIENTS, /* member= */ 0))
                        .distinct()
                        .toList();
        cluster.stop();
        try (FirstWrites writes = new FirstWrites()) {
            for (PeerProcess member : members) {
                member.startAgain();
            }
            long begin = System.nanoTime();
            FutureTask<Latencies> puts = new FutureTask<>(() -> writes.await(few, begin, LIMIT));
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
     * restart, a member may still be opening keyspaces that serve without it.
     */
    private void awaitAllReplicas(FirstWrites writes) throws IOException, InterruptedException {
        for (PeerProcess member : members) {
            if (!member.runs()) {
                member.startAgain();
            }
        }
        PeerProcess.awaitReady(members);
        for (int member = 0; member < members.size(); member++) {
            writes.connect(endpointsAt(member), LIMIT);
        }
    }

    /**
     * Returns how many keyspaces each member leads, once the leaders have stopped moving. Without
     * this wait, a kill would happen while leaderships move to the member that was restarted after
     * the previous kill.
     */
    private List<Long> settledLeaderships() throws IOException, InterruptedException {
        long end = System.nanoTime() + SPREADING_LIMIT.toNanos();
        while (Collections.max(leaderships()) > size() / members.size() + SURPLUS_LEADERS_MAX
                && end - System.nanoTime() > 0) {
            PeerMeasurement.runFor(POLL);
        }
        PeerMeasurement.runFor(QUIESCENCE_TIME);
        return leaderships();
    }

    private List<Long> leaderships() throws IOException {
        List<Long> leaderships = new ArrayList<>();
        for (Operator operator : operators) {
            leaderships.add(operator.leaderships());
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
        List<String> others =
                IntStream.range(0, size())
                        .mapToObj(each -> endpoint(each, victim + 1 + each % (members.size() - 1)))
                        .toList();
        long begin = System.nanoTime();
        // kill() returns when the process is gone, so no put passes before the signal takes effect.
        members.get(victim).kill();
        return new Failover(most, writes.await(others, begin, LIMIT));
    }

    @Override
    public void close() {
        operators.forEach(Operator::close);
        // An orderly stop of hundreds of keyspaces takes long, and nobody needs their data.
        members.forEach(PeerProcess::kill);
        ports.forEach(FreePorts::close);
    }
}
