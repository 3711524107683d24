package dev.plinth.tools.cluster;

import dev.plinth.api.etcdserverpb.StatusResponse;
import dev.plinth.tools.text.Console;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * A cluster on this machine, for trying things out: {@code plinth cluster up}. All members keep
 * their data in one directory. Its file {@code cluster} contains the number of members and the
 * client port of the first one, separated by a space.
 *
 * @param nodes the members, in the order of their names
 */
record LocalCluster(List<LocalNode> nodes) {
    static final int MEMBERS_MAX = 9;

    /** Distance between the client ports of one member and the next. */
    static final int PORT_STEP = 10;

    /** Name of the file with the number of members and the port. */
    private static final String LAYOUT = "cluster";

    private static final int LAYOUT_BYTES_MAX = 32;

    /** Long, because the machine may be busy. */
    private static final int START_SECONDS = 180;

    private static final int RESPONSE_SECONDS = 2;

    private static LocalCluster of(Path folder, int count, int port) {
        return new LocalCluster(
                IntStream.rangeClosed(1, count)
                        .mapToObj(i -> new LocalNode(i, folder, port + (i - 1) * PORT_STEP))
                        .toList());
    }

    /**
     * Opens the cluster in the directory.
     *
     * @throws IOException if there is none
     */
    static LocalCluster open(Path folder) throws IOException {
        Path absolute = folder.toAbsolutePath().normalize();
        Path layout = absolute.resolve(LAYOUT);
        if (!Files.exists(layout)) {
            throw new IOException(
                    "no cluster in " + absolute + "; to create one, use plinth cluster up");
        }
        String text = Files.size(layout) > LAYOUT_BYTES_MAX ? "" : Files.readString(layout).strip();
        if (!text.matches("[1-" + MEMBERS_MAX + "] [0-9]{1,5}")) {
            throw new IOException(layout + " does not contain a number of members and a port");
        }
        String[] words = text.split(" ");
        return of(absolute, Integer.parseInt(words[0]), Integer.parseInt(words[1]));
    }

    /**
     * Opens the cluster in the directory, or creates it.
     *
     * @throws IOException if it exists with another number of members or another port
     */
    static LocalCluster openOrCreate(Path folder, int count, int port) throws IOException {
        Path absolute = folder.toAbsolutePath().normalize();
        if (Files.exists(absolute.resolve(LAYOUT))) {
            LocalCluster found = open(absolute);
            if (!found.equals(of(absolute, count, port))) {
                throw new IOException(
                        String.format(
                                Locale.ROOT,
                                "%s already has a cluster of %d members, starting at port %d",
                                absolute,
                                found.nodes.size(),
                                found.nodes.getFirst().clientPort()));
            }
            return found;
        }
        Files.createDirectories(absolute);
        Files.writeString(absolute.resolve(LAYOUT), count + " " + port + "\n");
        return of(absolute, count, port);
    }

    /**
     * Starts all members that are not running, and waits until all serve clients.
     *
     * @throws IOException with the end of the log of a member that does not start
     */
    void up(String launcher, List<String> flags) throws IOException {
        String initial =
                nodes.stream()
                        .map(node -> node.name() + "=" + node.peerUrl())
                        .collect(Collectors.joining(","));
        for (LocalNode node : nodes) {
            if (node.process().isEmpty()) {
                node.start(launcher, initial, flags);
            }
        }
        awaitAll();
    }

    /**
     * Waits until all members serve clients. Fails as soon as a member exits, because the others
     * may need it for a majority and would not serve before the time limit.
     */
    private void awaitAll() throws IOException {
        CompletableFuture<?>[] serving = new CompletableFuture<?>[nodes.size()];
        for (int i = 0; i < serving.length; i++) {
            LocalNode node = nodes.get(i);
            ProcessHandle process =
                    node.process().orElseThrow(() -> new IOException(node.exitReport()));
            CompletableFuture<Object> ended =
                    process.onExit()
                            .thenApply(_ -> {
                                throw new CompletionException(new IOException(node.exitReport()));
                            });
            serving[i] = CompletableFuture.anyOf(ended, node.serving(START_SECONDS));
        }
        CompletableFuture<Void> all = CompletableFuture.allOf(serving);
        for (CompletableFuture<?> each : serving) {
            var _ =
                    each.whenComplete((_, failure) -> {
                        if (failure != null) {
                            all.completeExceptionally(failure);
                        }
                    });
        }
        try {
            all.join();
        } catch (CompletionException e) {
            throw e.getCause() instanceof IOException failed ? failed : new IOException(e);
        }
    }

    /** Stops the members. Returns how many were running. */
    int down() throws IOException, InterruptedException {
        int stopped = 0;
        for (LocalNode node : nodes) {
            stopped += node.stop() ? 1 : 0;
        }
        return stopped;
    }

    /** Prints the state of each member. Returns whether all are running and agree on the leader. */
    boolean print(Console console) throws IOException {
        List<Long> leaders = new ArrayList<>();
        console.println(
                "%-6s %-8s %-18s %-24s %-9s %5s %9s %9s"
                        .formatted(
                                "NAME",
                                "PID",
                                "CLIENTS",
                                "PEERS",
                                "STATE",
                                "TERM",
                                "INDEX",
                                "REVISION"));
        for (LocalNode node : nodes) {
            var process = node.process();
            String pid = process.map(running -> Long.toString(running.pid())).orElse("-");
            String start =
                    "%-6s %-8s %-18s %-24s "
                            .formatted(node.name(), pid, node.endpoint(), node.peerUrl());
            if (process.isEmpty()) {
                console.println(start + "stopped");
                leaders.add(0L);
                continue;
            }
            try {
                StatusResponse status = node.status(RESPONSE_SECONDS);
                boolean isLeader = status.getLeader() == status.getHeader().getMemberId();
                leaders.add(status.getLeader());
                String state =
                        isLeader ? "leader" : status.getLeader() == 0 ? "no leader" : "follower";
                console.println(
                        String.format(
                                Locale.ROOT,
                                "%s%-9s %5d %9d %9d",
                                start,
                                state,
                                status.getRaftTerm(),
                                status.getRaftIndex(),
                                status.getHeader().getRevision()));
            } catch (StatusRuntimeException e) {
                leaders.add(0L);
                console.println(start + "no answer: " + e.getStatus().getCode());
            }
        }
        console.println("\nexport ETCDCTL_ENDPOINTS=" + endpoints());
        return leaders.getFirst() != 0 && leaders.stream().distinct().count() == 1;
    }

    private String endpoints() {
        return nodes.stream().map(LocalNode::endpoint).collect(Collectors.joining(","));
    }
}
