package dev.plinth.lab.compare;

import dev.plinth.api.etcdserverpb.StatusResponse;
import dev.plinth.server.ports.FreePorts;
import dev.plinth.tools.client.StatusQuery;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/**
 * A cluster under test, with all members on this machine. Resource usage is the sum of all members.
 *
 * @param name of the peer
 * @param members one or more
 * @param ports of the members
 */
record PeerCluster(String name, List<PeerProcess> members, FreePorts ports)
        implements AutoCloseable {
    private static final int STATUS_LIMIT_SECONDS = 30;

    /** A figure of a member, to be added up. */
    @FunctionalInterface
    private interface Figure {
        double of(PeerProcess member) throws IOException;
    }

    /**
     * Starts a new cluster and returns when all its members serve.
     *
     * @param command starts a member; its words are separated by spaces
     * @param folder for the data directories of the members
     * @throws IOException with the end of the log of a member that does not start
     */
    static PeerCluster start(String name, String command, Path folder, int members)
            throws IOException, InterruptedException {
        List<String> clients = new ArrayList<>();
        List<String> cluster = new ArrayList<>();
        FreePorts ports = FreePorts.reserve(2 * members);
        for (int i = 0; i < members; i++) {
            clients.add("127.0.0.1:" + ports.get(i));
            cluster.add(name + (i + 1) + "=http://127.0.0.1:" + ports.get(members + i));
        }
        List<Future<PeerProcess>> starting = new ArrayList<>();
        try (ExecutorService starter = Executors.newVirtualThreadPerTaskExecutor()) {
            for (int i = 0; i < members; i++) {
                String client = clients.get(i);
                String own = cluster.get(i);
                starting.add(
                        starter.submit(() ->
                                PeerProcess.start(
                                        name,
                                        command,
                                        folder,
                                        client,
                                        own,
                                        String.join(",", cluster))));
            }
        }
        return new PeerCluster(name, all(starting), ports);
    }

    /** Waits for all members. If one does not start, it stops the others. */
    private static List<PeerProcess> all(List<Future<PeerProcess>> starting)
            throws IOException, InterruptedException {
        List<PeerProcess> started = new ArrayList<>();
        IOException failure = null;
        for (Future<PeerProcess> each : starting) {
            try {
                started.add(each.get());
            } catch (ExecutionException e) {
                failure =
                        e.getCause() instanceof IOException cause
                                ? cause
                                : new IOException(String.valueOf(e.getMessage()), e);
            }
        }
        if (failure != null) {
            for (PeerProcess each : started) {
                each.close();
            }
            throw failure;
        }
        return started;
    }

    /**
     * The leader's endpoint for clients.
     *
     * @throws IOException if no member knows one
     */
    String leader() throws IOException {
        return leadingMember().endpoint();
    }

    /**
     * The leader.
     *
     * @throws IOException if no member knows one
     */
    PeerProcess leadingMember() throws IOException {
        if (members.size() == 1) {
            return members.getFirst();
        }
        for (PeerProcess member : members) {
            StatusResponse status = StatusQuery.of(member.endpoint(), STATUS_LIMIT_SECONDS);
            if (status.getLeader() == status.getHeader().getMemberId()) {
                return member;
            }
        }
        throw new IOException(name + " has no leader");
    }

    /** The leader's status, with its revision and the size of its database. */
    StatusResponse status() throws IOException {
        return StatusQuery.of(leader(), STATUS_LIMIT_SECONDS);
    }

    /** CPU time of all members so far, user and system. */
    double cpuSeconds() throws IOException {
        return sum(PeerProcess::cpuSeconds);
    }

    /** Peak resident memory so far, including mapped files. */
    double peakResidentBytes() throws IOException {
        return sum(PeerProcess::peakResidentBytes);
    }

    /** Resident memory without mapped files. */
    double anonymousBytes() throws IOException {
        return sum(PeerProcess::anonymousBytes);
    }

    /** Bytes written to the device of the data directories, by any process. */
    long deviceBytesWritten() throws IOException {
        return members.getFirst().deviceBytesWritten();
    }

    private double sum(Figure figure) throws IOException {
        double sum = 0;
        for (PeerProcess member : members) {
            sum += figure.of(member);
        }
        return sum;
    }

    /**
     * Stops all members at the same time, because a member that remains alone would wait for the
     * others.
     */
    @Override
    public void close() throws IOException {
        for (PeerProcess member : members) {
            member.askToStop();
        }
        for (PeerProcess member : members) {
            member.close();
        }
        ports.close();
    }
}
