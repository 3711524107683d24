package dev.plinth.lab.torture.cluster;

import dev.plinth.client.CallOptions;
import dev.plinth.client.Cluster;
import dev.plinth.client.ClusterMember;
import dev.plinth.client.EtcdException;
import dev.plinth.server.sockets.FreePorts;
import dev.plinth.tools.cluster.MemberProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The cluster of one torture round. It starts the members as processes, with a {@link PeerProxy} in
 * front of each, and lets faults refuse connections or replace a member.
 */
public final class TortureCluster implements AutoCloseable {
    /** Stands for no member, where the index of a member is expected. */
    public static final int NONE = -1;

    private static final int PORTS_PER_MEMBER = 4;
    private static final Duration START_TIMEOUT = Duration.ofMinutes(3);
    private static final Duration CHANGE_TIMEOUT = Duration.ofMinutes(1);

    /** How long {@link #removeKilledMember} tries to remove a member while that member is down. */
    private static final Duration DEAD_REMOVAL_TIMEOUT = Duration.ofSeconds(15);

    private static final long RETRY_MILLIS = 200;

    private final PeerLinks network = new PeerLinks();
    private final List<TortureMember> members = new ArrayList<>();
    private final List<PeerProxy> proxies = new ArrayList<>();
    private final List<PrivateMount> disks = new ArrayList<>();
    private final FreePorts ports;
    private final List<String> sharedFlags;
    private final AutomationSettings automation;
    private final int voterCount;
    private final boolean hasKeyspaces;

    /** Counts the replacements of members, so that each new member gets a name of its own. */
    private int generation = 1;

    private volatile String lastRefusal = "";

    /**
     * Starts the members and returns when all of them serve.
     *
     * @param folder the folder for data and logs, which must be empty or missing
     * @param programs the program of each member
     * @param replicaCount how many of the members, the last ones, are read replicas without a vote
     * @param keyspaces how many keyspaces with traffic the cluster will have
     * @param smallDiskMember index of the member whose disk can be filled, or {@link #NONE}
     * @param freezesDisks whether the disks of the other members can be frozen
     * @param isSecure whether clients and peers use TLS
     * @param limitsDisks whether {@link TortureMember#limitDiskWrites} shall work
     * @param onDeath receives the member that exited on its own, and the end of its log
     */
    public TortureCluster(
            Path folder,
            List<MemberProgram> programs,
            int replicaCount,
            int keyspaces,
            MemberLimits limits,
            AutomationSettings automation,
            int smallDiskMember,
            boolean freezesDisks,
            boolean isSecure,
            boolean limitsDisks,
            ProcessReaper reaper,
            BiConsumer<TortureMember, String> onDeath)
            throws IOException, InterruptedException {
        this.sharedFlags = sharedFlags(programs, limits);
        this.automation = automation;
        this.voterCount = programs.size() - replicaCount;
        Files.createDirectories(folder);
        this.hasKeyspaces = keyspaces > 0;
        // A keyspace has the same port on all members, so each member needs an address of its own.
        List<String> hosts =
                IntStream.range(0, programs.size())
                        .mapToObj(i -> hasKeyspaces ? "127.0.0." + (i + 1) : ClusterTls.HOST)
                        .toList();
        ClusterTls tls =
                isSecure ? new ClusterTls(folder, hosts.stream().distinct().toList()) : null;
        ports = FreePorts.reserve(programs.size() * PORTS_PER_MEMBER);
        try {
            for (int i = 0; i < programs.size(); i++) {
                int index = i;
                String name = "m" + (i + 1);
                PrivateMount disk = null;
                if (i == smallDiskMember) {
                    disk = new SmallDisk(folder.resolve("small-disk"), keyspaces);
                } else if (freezesDisks) {
                    disk = new FreezableDisk(folder.resolve(name + "-disk"));
                }
                if (disk != null) {
                    disks.add(disk);
                }
                members.add(
                        new TortureMember(
                                name,
                                folder,
                                hosts.get(i),
                                ports.get(i * PORTS_PER_MEMBER),
                                programs.get(i),
                                reaper,
                                disk,
                                tls,
                                log -> onDeath.accept(members.get(index), log)));
            }
            for (TortureMember member : members) {
                proxies.add(
                        new PeerProxy(
                                network,
                                member.name(),
                                member.proxyPort(),
                                member.peerListenPort(),
                                tls));
            }
            if (limitsDisks) {
                for (TortureMember member : members) {
                    member.prepareDiskLimit(folder);
                }
            }
            List<TortureMember> voters = voters();
            for (TortureMember member : voters) {
                member.start(voters, "new", flags(member));
            }
            awaitServing(voters);
            for (TortureMember replica : replicas()) {
                var _ = addOrRemove(replica, /* shouldAdd= */ true);
                replica.start(
                        members.subList(0, members.indexOf(replica) + 1),
                        "existing",
                        flags(replica));
                awaitServing(List.of(replica));
            }
            for (TortureMember member : members) {
                registerName(member);
            }
        } catch (IOException | InterruptedException | RuntimeException e) {
            close();
            throw e;
        }
    }

    private static void awaitServing(List<TortureMember> started)
            throws IOException, InterruptedException {
        MemberProcess.awaitAll(
                started,
                each -> each.awaitServing(Duration.ofSeconds(1)),
                START_TIMEOUT,
                TortureMember.LOG_LINES);
    }

    /**
     * Returns the flags that all members share. If the programs' versions differ, newer members
     * must emulate the oldest one from the start.
     */
    private static List<String> sharedFlags(List<MemberProgram> programs, MemberLimits limits) {
        List<String> flags = new ArrayList<>(limits.flags());
        List<String> versions =
                programs.stream()
                        .map(MemberProgram::version)
                        .filter(version -> !version.isEmpty())
                        .distinct()
                        .sorted()
                        .toList();
        if (versions.size() > 1) {
            flags.add("--compat-version=" + versions.getFirst());
        }
        return flags;
    }

    /**
     * The flags of one member. A program without an autopilot, such as etcd, keeps its large quota,
     * since nobody would defragment it.
     */
    private List<String> flags(TortureMember member) {
        List<String> all = new ArrayList<>(sharedFlags);
        // One more than the replicas, because a member that replaces another may join as a learner.
        all.add("--max-learners=" + (replicas().size() + 1));
        if (replicas().contains(member)) {
            all.add("--replica=true");
        }
        if (member.program().hasFlag("--autopilot")) {
            all.addAll(automation.flags(members.indexOf(member)));
        }
        return all;
    }

    public AutomationSettings automation() {
        return automation;
    }

    /**
     * Tells the simulated network the member's ID, by which the proxies recognize its connections.
     */
    private void registerName(TortureMember member) {
        long id = member.client().maintenance().status().header().memberId();
        network.registerName(Long.toHexString(id), member.name());
    }

    public List<TortureMember> members() {
        return members;
    }

    public List<TortureMember> voters() {
        return members.subList(0, voterCount);
    }

    /** The members without a vote. */
    public List<TortureMember> replicas() {
        return members.subList(voterCount, members.size());
    }

    public PeerLinks network() {
        return network;
    }

    /** Resets the peers' connections to a member, and closes the port at which they reach it. */
    public void refuseIncoming(TortureMember member) throws InterruptedException {
        proxies.get(members.indexOf(member)).refuseAll();
    }

    /**
     * Resets the connections that a member has opened to its peers, and those that it opens later.
     */
    public void refuseOutgoing(TortureMember member) {
        proxies.forEach(proxy -> proxy.refuse(member.name()));
    }

    /** Accepts connections from and to a member again. */
    public void allowConnections(TortureMember member) throws IOException {
        proxies.forEach(proxy -> proxy.admit(member.name()));
        proxies.get(members.indexOf(member)).listen();
    }

    /** The leader; empty if no member says that it leads. */
    public Optional<TortureMember> leader() {
        return members.stream().filter(TortureMember::isLeader).findFirst();
    }

    /**
     * Removes a killed member from the cluster, and starts a new one with an empty folder in its
     * place. Retries until that succeeds, since other faults may be in the way.
     */
    public void replace(TortureMember member) throws IOException, InterruptedException {
        if (hasKeyspaces) {
            member.expectLearner();
            removeKilledMember(member);
        }
        List<ClusterMember> listed = addOrRemove(member, /* shouldAdd= */ false);
        List<String> urls = listed.stream().flatMap(each -> each.peerUrls().stream()).toList();
        // A member that was just replaced has no name in the list yet, so compare the URLs.
        List<TortureMember> cluster =
                members.stream()
                        .filter(each -> each == member || urls.contains(each.peerUrl()))
                        .toList();
        listed = addOrRemove(member, /* shouldAdd= */ true);
        for (ClusterMember each : listed) {
            if (each.peerUrls().contains(member.peerUrl())) {
                network.registerName(Long.toHexString(each.id()), member.name());
            }
        }
        if (!member.program().isPlinth()) {
            awaitChangeAppliedEverywhere(member);
        }
        member.wipeAndRename(++generation);
        member.start(cluster, "existing", flags(member));
        if (hasKeyspaces && !replicas().contains(member)) {
            // With keyspaces, the member was added as a learner, so promote it.
            while (tryChange(member, WantedState.VOTER) == null) {
                Thread.sleep(RETRY_MILLIS);
            }
        }
    }

    /**
     * Removes a killed member from a cluster with keyspaces. A keyspace that has not yet applied an
     * earlier change of the members may need the dead member for its majority. The cluster then
     * refuses the removal, so this method starts the member again, removes it and kills it, as an
     * operator would.
     */
    private void removeKilledMember(TortureMember member) throws IOException, InterruptedException {
        long end = System.nanoTime() + DEAD_REMOVAL_TIMEOUT.toNanos();
        while (tryChange(member, WantedState.ABSENT) == null) {
            if (System.nanoTime() - end > 0) {
                member.startForRemoval();
                var _ = addOrRemove(member, /* shouldAdd= */ false);
                member.kill();
                return;
            }
            Thread.sleep(RETRY_MILLIS);
        }
    }

    /** Why the last change of the members has failed; empty if a change has succeeded since. */
    public String lastRefusal() {
        return lastRefusal;
    }

    /**
     * Waits until all running members have applied the last change of the members. A new etcd
     * member gets the member list from any of them. From an outdated list, it would take the ID of
     * its predecessor, and then exit because that ID has been removed.
     */
    private void awaitChangeAppliedEverywhere(TortureMember changed) throws InterruptedException {
        long end = System.nanoTime() + CHANGE_TIMEOUT.toNanos();
        for (TortureMember asked : members) {
            boolean hasApplied = asked == changed;
            while (!hasApplied && asked.isRunning() && System.nanoTime() < end) {
                try {
                    // The response waits until this member has applied the change.
                    var _ = asked.client().cluster().members();
                    hasApplied = true;
                } catch (EtcdException _) {
                    Thread.sleep(RETRY_MILLIS);
                }
            }
        }
    }

    /**
     * Adds a member if {@code shouldAdd}, and otherwise removes it. Retries until the list of
     * members shows it. Returns the list.
     */
    private List<ClusterMember> addOrRemove(TortureMember member, boolean shouldAdd)
            throws InterruptedException {
        while (true) {
            List<ClusterMember> listed =
                    tryChange(member, shouldAdd ? WantedState.PRESENT : WantedState.ABSENT);
            if (listed != null) {
                return listed;
            }
            Thread.sleep(RETRY_MILLIS);
        }
    }

    private enum WantedState {
        ABSENT,
        PRESENT,
        VOTER
    }

    /**
     * Asks the other members, one after the other, to bring {@code member} into the wanted state.
     * Returns the list of members as soon as it shows that state, or null if all were asked first.
     */
    private @Nullable List<ClusterMember> tryChange(TortureMember member, WantedState wanted) {
        List<String> urls = List.of(member.peerUrl());
        for (TortureMember asked : members) {
            if (asked == member) {
                continue;
            }
            try {
                Cluster cluster = asked.client().cluster();
                List<ClusterMember> listed = cluster.members();
                ClusterMember found =
                        listed.stream()
                                .filter(each -> each.peerUrls().containsAll(urls))
                                .findFirst()
                                .orElse(null);
                if (found == null && wanted != WantedState.ABSENT) {
                    var _ =
                            hasKeyspaces || replicas().contains(member)
                                    ? cluster.addLearner(urls)
                                    : cluster.add(urls);
                } else if (found != null && wanted == WantedState.ABSENT) {
                    // With keyspaces, a removal that is stuck takes a while to return the reason.
                    var _ = (hasKeyspaces ? withLongDeadline(asked) : cluster).remove(found.id());
                } else if (found != null && wanted == WantedState.VOTER && found.isLearner()) {
                    var _ = withLongDeadline(asked).promote(found.id());
                } else {
                    lastRefusal = "";
                    return listed;
                }
            } catch (EtcdException e) {
                // Retry, perhaps through another member.
                lastRefusal = "%s, asked about %s: %s".formatted(asked, member, e.getMessage());
            }
        }
        return null;
    }

    private static Cluster withLongDeadline(TortureMember asked) {
        return asked.client()
                .with(CallOptions.DEFAULT.withDeadline(TortureMember.CALL_TIMEOUT))
                .cluster();
    }

    @Override
    public void close() {
        network.healAll();
        // Close the disks first, which thaws them, because a process that waits for a frozen disk
        // cannot be killed.
        disks.forEach(PrivateMount::close);
        for (TortureMember member : members) {
            member.close();
        }
        proxies.forEach(PeerProxy::close);
        ports.close();
    }
}
