package dev.plinth.lab.compare;

import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.lab.conditions.Conditions;
import dev.plinth.tools.cluster.Folders;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Reads {@code --peer} and {@code --dir}, and starts the servers that they name. A <em>peer</em> is
 * one of the servers to compare: a name, and the command that starts a member. All comparisons of
 * {@code plinth bench} start their servers here.
 */
public final class PeerFlags {
    private static final long LARGE_QUOTA_BYTES = 32L << 30;
    private static final int KUBEADM_SNAPSHOT_COUNT = 10_000;

    static final Flag PEER =
            Flag.repeated(
                    "peer",
                    "A server and the command that starts it, as NAME=COMMAND. Repeatable; ratios refer to the first");
    static final Flag DIR =
            Flag.text(
                    "dir",
                    "",
                    "Folder for the data, on the disk to measure; default is a new one in the current folder");

    /** The command that starts a member, by the name of the peer. */
    private final Map<String, String> peers;

    private final @Nullable Path folder;
    private final Conditions conditions;
    private boolean hasOwnHosts;

    public PeerFlags(ParsedFlags flags) throws CommandFailure {
        this(flags, Conditions.IDEAL);
    }

    public PeerFlags(ParsedFlags flags, Conditions conditions) throws CommandFailure {
        this.conditions = conditions;
        peers = commands(flags, PEER);
        folder = flags.path(DIR.name());
    }

    /** The values of a repeated flag that takes NAME=COMMAND, by name and in their order. */
    static Map<String, String> commands(ParsedFlags flags, Flag flag) throws CommandFailure {
        Map<String, String> commands = new LinkedHashMap<>();
        for (String use : flags.uses(flag.name())) {
            int equals = use.indexOf('=');
            if (equals <= 0) {
                throw new CommandFailure(
                        "--" + flag.name() + " takes NAME=COMMAND, not \"" + use + "\"");
            }
            commands.put(use.substring(0, equals), use.substring(equals + 1));
        }
        return commands;
    }

    /**
     * The running servers. Closing stops them and deletes their data.
     *
     * @param data the temporary folder with the data directories of all members
     */
    public record Running(Path data, List<PeerCluster> peers) implements AutoCloseable {
        /** The cluster of the one server that {@link #startAlone} has started. */
        public PeerCluster only() {
            return peers.getFirst();
        }

        PeerCluster peer(String name) {
            return peers.stream().filter(peer -> peer.name().equals(name)).findAny().orElseThrow();
        }

        @Override
        public void close() throws IOException {
            for (PeerCluster peer : peers) {
                peer.close();
            }
            Folders.delete(data);
        }
    }

    /** Adds a flag to each peer's command, unless the command has it already. */
    public void addUnlessGiven(String flag, Object value) {
        peers.replaceAll((_, command) ->
                command.contains(flag) ? command : command + " " + flag + "=" + value);
    }

    /**
     * Gives the servers a large quota, for a load that never compacts. A fast server would fill the
     * default quota within seconds.
     */
    public void raiseQuota() {
        addUnlessGiven("--quota-backend-bytes", LARGE_QUOTA_BYTES);
    }

    /** Makes the servers take raft snapshots as often as in a cluster that kubeadm has set up. */
    public void useKubeadmSnapshotCount() {
        addUnlessGiven("--snapshot-count", KUBEADM_SNAPSHOT_COUNT);
    }

    /** Sets an environment variable for all servers. The value must not contain blanks. */
    void setVariable(String name, String value) {
        peers.replaceAll((_, command) -> "env " + name + "=" + value + " " + command);
    }

    /** Gives each member a loopback address of its own, so that all can open the same port. */
    public void separateHosts() {
        hasOwnHosts = true;
    }

    /** Names of the servers. Ratios refer to the first one. */
    public List<String> names() {
        return List.copyOf(peers.keySet());
    }

    /** The command that starts a member of this server. */
    public String command(String name) {
        return peers.getOrDefault(name, "");
    }

    /** Starts a cluster of each server, without data. */
    Running startAll(int members) throws IOException, InterruptedException {
        return start(names(), members);
    }

    /** Starts a cluster of only this server, without data. */
    public Running startAlone(String name, int members) throws IOException, InterruptedException {
        return start(List.of(name), members);
    }

    private Running start(List<String> names, int members)
            throws IOException, InterruptedException {
        Path parent = folder == null ? Path.of("").toAbsolutePath() : folder;
        Path data = Files.createTempDirectory(Files.createDirectories(parent), "plinth-bench-");
        Running running = new Running(data, new ArrayList<>());
        try {
            for (String name : names) {
                running.peers()
                        .add(
                                PeerCluster.start(
                                        name,
                                        command(name),
                                        data,
                                        members,
                                        conditions,
                                        hasOwnHosts));
            }
            return running;
        } catch (IOException | InterruptedException | RuntimeException e) {
            running.close();
            throw e;
        }
    }
}
