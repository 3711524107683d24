package dev.plinth.server.boot.takeover;

import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.walio.io.Clock;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** What the checks before a start can know of the process that has the member now. */
public final class RunningProcess {
    /** A member that is refused dials again every 100 ms, and no connection lasts this long. */
    private static final Duration LASTING = Duration.ofMillis(300);

    private final OtherProcess process;
    private final Set<Integer> ports;
    private final @Nullable Served served;

    RunningProcess(OtherProcess process, Set<Integer> ports, @Nullable Served served) {
        this.process = process;
        this.ports = ports;
        this.served = served;
    }

    /** Finds the process by its lock of the database, and does not contact it; null if none. */
    public static @Nullable RunningProcess find(DataDir dir) throws IOException, StartException {
        OtherProcess holder = dir.hasDatabase() ? Predecessor.lockHolder(dir) : null;
        return holder == null
                ? null
                : new RunningProcess(holder, holder.listeningPorts(), /* served= */ null);
    }

    /** The TCP ports on which it listens. */
    public Set<Integer> ports() {
        return ports;
    }

    /**
     * What it serves. If its program does not say that, it counts as having a quorum if it keeps
     * connections to enough other members open.
     *
     * @param peerPorts the ports in the peer URLs of the other voters
     * @param peersNeeded how many of them make a quorum with this member
     */
    public Served served(Set<Integer> peerPorts, int peersNeeded, Clock clock) {
        if (served != null) {
            return served;
        }
        if (peersNeeded <= 0) {
            return Served.ofOlderProgram(/* hasQuorum= */ true);
        }
        Map<String, String> lasting = process.connectionsTo(peerPorts);
        boolean _ = Polling.until(process::isEnding, LASTING, clock);
        lasting.keySet().retainAll(process.connectionsTo(peerPorts).keySet());
        return Served.ofOlderProgram(Set.copyOf(lasting.values()).size() >= peersNeeded);
    }
}
