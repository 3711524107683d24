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
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Reads {@code --peer} and {@code --dir}, and starts the servers that they name. Here, a
 * <em>peer</em> is not a raft peer, but one of the server programs to compare, such as etcd or
 * Plinth. It has a name, and a command that starts a member. All comparisons of {@code plinth
 * bench} start their servers here.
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
    private final Map<String, String> commandsByName;

    private final @Nullable Path folder;
    private final Conditions conditions;
    private final Set<PeerCluster.Option> options = EnumSet.noneOf(PeerCluster.Option.class);

    public PeerFlags(ParsedFlags flags) throws CommandFailure {
        this(flags, Conditions.IDEAL);
    }

    public PeerFlags(ParsedFlags flags, Conditions conditions) throws CommandFailure {
        this.conditions = conditions;
        commandsByName = parseCommands(flags, PEER);
        folder = flags.path(DIR.name());
    }

    /** The values of a repeated flag that takes NAME=COMMAND, by name and in their order. */
    static Map<String, String> parseCommands(ParsedFlags flags, Flag flag) throws CommandFailure {
        Map<String, String> commands = new LinkedHashMap<>();
        for (String argument : flags.occurrences(flag.name())) {
            int equals = argument.indexOf('=');
            if (equals <= 0) {
                throw new CommandFailure(
                        "--" + flag.name() + " takes NAME=COMMAND, not \"" + argument + "\"");
            }
            commands.put(argument.substring(0, equals), argument.substring(equals + 1));
        }
        return commands;
    }

    /**
     * The running servers. Closing stops them and deletes their data.
     *
     * @param data the temporary folder with the data directories of all members
     */
    public record RunningPeers(Path data, List<PeerCluster> peers) implements AutoCloseable {
        /** The cluster of the one server that {@link #startAlone} has started. */
        public PeerCluster onlyPeer() {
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
        commandsByName.replaceAll((_, command) ->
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
    void setEnvironmentVariable(String name, String value) {
        commandsByName.replaceAll((_, command) -> "env " + name + "=" + value + " " + command);
    }

    /** Starts all clusters with this option. */
    public void use(PeerCluster.Option option) {
        options.add(option);
    }

    /** Names of the servers. The first one is the baseline for the ratios in reports. */
    public List<String> names() {
        return List.copyOf(commandsByName.keySet());
    }

    /** The command that starts a member of this server. */
    public String command(String name) {
        return commandsByName.getOrDefault(name, "");
    }

    /** Starts a cluster of each server, without data. */
    public RunningPeers startAll(int members) throws IOException, InterruptedException {
        return start(names(), members);
    }

    /** Starts a cluster of only this server, without data. */
    public RunningPeers startAlone(String name, int members)
            throws IOException, InterruptedException {
        return start(List.of(name), members);
    }

    private RunningPeers start(List<String> names, int members)
            throws IOException, InterruptedException {
        Path parent = folder == null ? Path.of("").toAbsolutePath() : folder;
        Path data = Files.createTempDirectory(Files.createDirectories(parent), "plinth-bench-");
        RunningPeers running = new RunningPeers(data, new ArrayList<>());
        try {
            for (String name : names) {
                running.peers()
                        .add(
                                PeerCluster.start(
                                        name, command(name), data, members, conditions, options));
            }
            return running;
        } catch (IOException | InterruptedException | RuntimeException e) {
            running.close();
            throw e;
        }
    }
}
