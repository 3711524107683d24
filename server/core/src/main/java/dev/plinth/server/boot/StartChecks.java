package dev.plinth.server.boot;

import dev.plinth.server.boot.takeover.RunningProcess;
import dev.plinth.server.boot.takeover.Served;
import dev.plinth.server.boot.takeover.TakeOver;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.peer.http.PeerUrl;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.storage.StoredMember;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Checks whether a {@link CheckedStart} could replace the process that has the member now. A
 * take-over and {@code --check} both use this.
 */
final class StartChecks implements TakeOver.Checks {
    private final CheckedStart start;
    private final ServerConfig config;
    private final Disk disk;
    private final Clock clock;
    private final Log log;
    private boolean hasComparedHashes;

    StartChecks(CheckedStart start, Disk disk, Clock clock, Log log) {
        this.start = start;
        this.config = start.config();
        this.disk = disk;
        this.clock = clock;
        this.log = log;
    }

    /** Runs the checks of {@code --check}, whether or not a process has the member. */
    void runAlone() throws StartException {
        RunningProcess running;
        try {
            running = RunningProcess.find(CheckedStart.dataDir(config, disk));
        } catch (IOException e) {
            throw new StartException(String.valueOf(e.getMessage()), e);
        }
        var _ = check(running, /* isTakeOver= */ false);
    }

    @Override
    public Served run(RunningProcess old) throws StartException {
        // These may have to generate certificates, which must not wait for the switch.
        var _ = start.peerSecurity();
        var _ = start.listenerSecurity();
        return check(old, /* isTakeOver= */ true);
    }

    private Served check(@Nullable RunningProcess running, boolean isTakeOver)
            throws StartException {
        ReadOnlyChecks.checkKeys(config.flags(), /* onlyTls= */ isTakeOver);
        ReadOnlyChecks checks = new ReadOnlyChecks(config, disk, log);
        checks.checkPorts(running == null ? Set.of() : running.ports());
        checks.checkRevocationLists();
        StoredMember stored = checks.checkFiles();
        if (stored != null) {
            checks.checkQuota(stored, isTakeOver);
        }
        start.extensions().checkStrictly(stored, log);
        Served served;
        if (running == null) {
            served = Served.ofOlderProgram(/* hasQuorum= */ false);
        } else if (stored == null) {
            served = running.served(Set.of(), /* peersNeeded= */ 1, clock);
        } else {
            checks.checkPeerPort(stored, running.ports());
            served =
                    running.served(voterPorts(stored), PeerChecks.otherVotersNeeded(stored), clock);
        }
        if (stored != null && !stored.others().isEmpty() && start.hasPeerSecurity()) {
            try (PeerChecks peers = new PeerChecks(config, start.peerSecurity(), stored, log)) {
                checkPeers(peers, served, /* isRunning= */ running != null);
                // A take-over ignores the flag.
                if (!isTakeOver) {
                    new LeftoverForceFlag(config, disk, CheckedStart.dataDir(config, disk), log)
                            .check(peers.http());
                }
            }
        }
        return served;
    }

    private void checkPeers(PeerChecks peers, Served served, boolean isRunning)
            throws StartException {
        String cutOff = peers.whyCutOff();
        // A member that is cut off already may be the first to get the right settings.
        if (cutOff != null && (served.hasQuorum() || !isRunning)) {
            throw new StartException(cutOff);
        }
        if (isRunning && !hasComparedHashes) {
            peers.compareHashes();
            hasComparedHashes = true;
        }
    }

    private static Set<Integer> voterPorts(StoredMember stored) {
        Set<Integer> ports = new HashSet<>();
        for (ClusterMember other : stored.others()) {
            for (String url : other.isLearner() ? Set.<String>of() : other.peerUrls()) {
                try {
                    ports.add(PeerUrl.of(url).port());
                } catch (IllegalArgumentException _) {
                    // No member can be connected through an invalid URL.
                }
            }
        }
        return ports;
    }
}
