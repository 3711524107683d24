package dev.plinth.lab.compare;

import dev.plinth.api.etcdserverpb.StatusResponse;
import dev.plinth.client.EtcdException;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.RetryPolicy;
import dev.plinth.lab.conditions.Conditions;
import dev.plinth.lab.conditions.DelayedLinks;
import dev.plinth.lab.conditions.LoopbackCertificate;
import dev.plinth.lab.conditions.ResourceLimits;
import dev.plinth.lab.torture.cluster.FreezableDisk;
import dev.plinth.lab.torture.cluster.ProcessReaper;
import dev.plinth.server.sockets.FreePorts;
import dev.plinth.tools.cluster.Folders;
import io.netty.handler.ssl.SslContext;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A running cluster of one <em>peer</em>, which is one of the servers that a benchmark compares.
 * All members are processes on this machine. The figures of CPU time and memory are the sums of all
 * members.
 */
public final class PeerCluster implements AutoCloseable {
    /**
     * One port for clients, one for the other members, and one for {@link DelayedLinks}, a proxy
     * that adds network latency in front of the second port.
     */
    private static final int PORTS_PER_MEMBER = 3;

    static final int STATUS_TIMEOUT_SECONDS = 30;
    private static final long RETRY_MILLIS = 250;

    private final String name;
    private final List<PeerProcess> members = new ArrayList<>();
    private final List<ResourceLimits> limits = new ArrayList<>();
    private final FreePorts ports;
    private final Path logFolder;
    private final Path dataFolder;
    private final Conditions conditions;
    private final ProcessReaper reaper;
    private Set<Option> options = Set.of();
    private @Nullable FreezableDisk freezableDisk;
    private List<String> command = List.of();
    private @Nullable DelayedLinks delayedLinks;
    private @Nullable LoopbackCertificate certificate;
    private @Nullable SslContext clientTls;

    private PeerCluster(
            String name, FreePorts ports, Path logFolder, Path dataFolder, Conditions conditions)
            throws IOException {
        this.reaper = new ProcessReaper();
        this.dataFolder = dataFolder;
        this.conditions = conditions;
        this.name = name;
        this.ports = ports;
        this.logFolder = logFolder;
    }

    /** What only some benchmarks need of a cluster. */
    public enum Option {
        /**
         * Each member has a loopback address of its own, so that all can open the same port. This
         * does not work with TLS or delayed links.
         */
        ADDRESS_PER_MEMBER,
        /** The first member keeps its data on the {@link #freezableDisk}. This needs root. */
        FREEZABLE_DISK
    }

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
     * @throws IOException if a member does not start. The message has the last lines of its log
     */
    static PeerCluster start(
            String name, String command, Path folder, int members, Conditions conditions)
            throws IOException, InterruptedException {
        return start(name, command, folder, members, conditions, Set.of());
    }

    /** Starts a new cluster like the method above, with options. */
    static PeerCluster start(
            String name,
            String command,
            Path folder,
            int members,
            Conditions conditions,
            Set<Option> options)
            throws IOException, InterruptedException {
        // The extra ports are for addReplica.
        FreePorts ports = FreePorts.reserve(PORTS_PER_MEMBER * (members + 1));
        // Keep the servers' text logs in memory, so that they do not count as bytes written to the
        // disk.
        Path memory = Path.of("/dev/shm");
        Path logs =
                Files.createTempDirectory(
                        Files.isWritable(memory) ? memory : folder, "plinth-bench-");
        PeerCluster cluster = new PeerCluster(name, ports, logs, folder, conditions);
        cluster.options = Set.copyOf(options);
        try {
            cluster.prepare(members);
            cluster.launchAll(List.of(command.strip().split("\\s+")));
            PeerProcess.awaitReady(cluster.members);
            return cluster;
        } catch (IOException | InterruptedException | RuntimeException e) {
            cluster.close();
            throw e;
        }
    }

    private void prepare(int count) throws IOException {
        if (conditions.isSecure()) {
            certificate = LoopbackCertificate.make(logFolder);
            clientTls = certificate.clientContext();
        }
        if (!conditions.roundTrip().isZero()) {
            delayedLinks = new DelayedLinks(conditions.roundTrip());
        }
        if (options.contains(Option.FREEZABLE_DISK)) {
            freezableDisk = new FreezableDisk(dataFolder.resolve(name + "-disk").toAbsolutePath());
        }
        for (int i = 0; i < count; i++) {
            prepareMember();
        }
    }

    private void prepareMember() throws IOException {
        int i = members.size();
        int clientPort = ports.get(PORTS_PER_MEMBER * i);
        // The member listens for other members at clientPort + 1. A delayed link listens at
        // clientPort + 2.
        int advertisedPeerPort = clientPort + (delayedLinks == null ? 1 : 2);
        if (delayedLinks != null) {
            delayedLinks.forward(advertisedPeerPort, clientPort + 1);
        }
        String host = "127.0.0." + (options.contains(Option.ADDRESS_PER_MEMBER) ? i + 1 : 1);
        FreezableDisk disk = i == 0 ? freezableDisk : null;
        members.add(
                new PeerProcess(
                        name,
                        i + 1,
                        disk == null ? dataFolder : disk.mountPoint(),
                        logFolder,
                        host,
                        clientPort,
                        advertisedPeerPort,
                        clientTls,
                        reaper));
        Path onDevice = disk == null ? dataFolder : disk.seenFromOutside(disk.mountPoint());
        limits.add(
                ResourceLimits.create(
                        ResourceLimits.MOUNT, conditions, ResourceLimits.deviceOf(onDevice)));
    }

    /**
     * Adds a read replica, which is a learner that serves all calls, and returns it when it serves.
     * This works only once, and not with TLS.
     */
    PeerProcess addReplica() throws IOException, InterruptedException {
        String leader = leaderEndpoint();
        prepareMember();
        PeerProcess replica = members.getLast();
        long deadlineNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(STATUS_TIMEOUT_SECONDS);
        try (PlinthClient client = PlinthClient.builder(leader).build()) {
            while (true) {
                try {
                    var _ = client.cluster().addLearner(List.of(replica.peerUrl()));
                    break;
                } catch (EtcdException e) {
                    // A cluster refuses changes until its members have been connected for a while.
                    if (System.nanoTime() - deadlineNanos > 0) {
                        throw new IOException(name + " takes no learner: " + e.getMessage(), e);
                    }
                    Thread.sleep(RETRY_MILLIS);
                }
            }
        }
        launch(replica, "--initial-cluster-state=existing", "--replica");
        PeerProcess.awaitReady(List.of(replica));
        return replica;
    }

    private void launchAll(List<String> words) throws IOException {
        command = words;
        for (PeerProcess member : members) {
            launch(member);
        }
    }

    /**
     * Starts a member with the cluster's command and {@code moreFlags}, and does not wait for it.
     */
    void launch(PeerProcess member, String... moreFlags) throws IOException {
        List<String> flags = new ArrayList<>(List.of(moreFlags));
        if (certificate != null) {
            flags.addAll(certificate.memberFlags());
        }
        int index = members.indexOf(member);
        List<String> words = new ArrayList<>();
        if (index == 0 && freezableDisk != null) {
            words.addAll(freezableDisk.nsenterPrefix());
        }
        words.addAll(command);
        member.start(limits.get(index).wrapCommand(words), members, flags);
    }

    /** The first member's disk, in a cluster with {@link Option#FREEZABLE_DISK}. */
    public FreezableDisk freezableDisk() {
        return Objects.requireNonNull(freezableDisk);
    }

    public String name() {
        return name;
    }

    public List<PeerProcess> members() {
        return members;
    }

    List<Long> pids() {
        return members.stream().map(PeerProcess::pid).toList();
    }

    List<String> clientUrls() {
        return members.stream().map(PeerProcess::clientUrl).toList();
    }

    /** The certificate that clients show and trust; null without TLS. */
    @Nullable LoopbackCertificate certificate() {
        return certificate;
    }

    /** How to connect to a member; null without TLS. */
    @Nullable SslContext clientTls() {
        return clientTls;
    }

    /** Creates a Java client of all members, with its usual settings. */
    PlinthClient connect() {
        return clientBuilder(clientUrls()).build();
    }

    /** Creates a Java client of one member, which sends no health checks and repeats no call. */
    public PlinthClient connect(PeerProcess member) {
        return clientBuilder(List.of(member.clientUrl()))
                .checksHealth(false)
                .retry(RetryPolicy.NONE)
                .build();
    }

    private PlinthClient.Builder clientBuilder(List<String> urls) {
        PlinthClient.Builder builder = PlinthClient.builder(urls.toArray(String[]::new));
        return certificate == null ? builder : builder.tls(certificate.forClients());
    }

    /**
     * The leader's endpoint for clients.
     *
     * @throws IOException if no member is the leader
     */
    String leaderEndpoint() throws IOException {
        return leadingMember().endpoint();
    }

    /**
     * Asks the members which of them leads.
     *
     * @throws IOException if no member is the leader
     */
    PeerProcess leadingMember() throws IOException {
        if (members.size() == 1) {
            return members.getFirst();
        }
        for (PeerProcess member : members) {
            StatusResponse status = member.status(STATUS_TIMEOUT_SECONDS);
            if (status.getLeader() == status.getHeader().getMemberId()) {
                return member;
            }
        }
        throw new IOException(name + " has no leader");
    }

    /**
     * Throws if this member no longer leads, because the figures of its role would then be wrong.
     */
    void requireLeader(PeerProcess member) throws IOException {
        if (!leadingMember().equals(member)) {
            throw new IOException("the leader has changed during the measurement");
        }
    }

    /** A member that does not lead. */
    PeerProcess follower() throws IOException {
        return members.get(leadingMember().equals(members.getFirst()) ? 1 : 0);
    }

    /** The leader's status, with its revision and the size of its database. */
    StatusResponse status() throws IOException {
        return leadingMember().status(STATUS_TIMEOUT_SECONDS);
    }

    /** CPU time of all members so far, user and system. */
    public double cpuSeconds() throws IOException {
        return sum(PeerProcess::cpuSeconds);
    }

    /** Peak resident memory so far, including mapped files. */
    double peakResidentBytes() throws IOException {
        return sum(PeerProcess::peakResidentBytes);
    }

    /** Resident memory without mapped files. */
    public double anonymousBytes() throws IOException {
        return sum(PeerProcess::anonymousBytes);
    }

    /** Resident memory with mapped files, in which a page that processes share counts once. */
    public double proportionalBytes() throws IOException {
        return sum(PeerProcess::proportionalBytes);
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
    public void stop() {
        members.forEach(PeerProcess::askToStop);
        members.forEach(PeerProcess::stop);
    }

    /** Starts the stopped members with their data, and returns when all of them serve. */
    void startAgain() throws IOException, InterruptedException {
        for (PeerProcess member : members) {
            member.startAgain();
        }
        PeerProcess.awaitReady(members);
    }

    @Override
    public void close() throws IOException {
        // Close the disk first, which thaws it. It stays mounted until its member has exited.
        if (freezableDisk != null) {
            freezableDisk.close();
        }
        stop();
        reaper.close();
        if (delayedLinks != null) {
            delayedLinks.close();
        }
        for (ResourceLimits each : limits) {
            each.close();
        }
        ports.close();
        Folders.delete(logFolder);
    }
}
