package dev.plinth.tools.cluster;

import dev.plinth.api.etcdserverpb.StatusResponse;
import dev.plinth.cli.Console;
import dev.plinth.server.files.AbsolutePath;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;

/**
 * A cluster on this machine, for trying things out: {@code plinth cluster up}. Everything is in one
 * folder.
 *
 * <pre>
 *  FOLDER/cluster  the number of members and the first client port, separated by a space
 *         m1/      data directory of the first member
 *         m1.log   its output, with one run after another
 *         m1.pid   id of its last process, decimal
 * </pre>
 *
 * @param members in the order of their names
 */
record LocalCluster(Path folder, List<MemberProcess> members) {
    static final int MEMBERS_MAX = 9;

    /** Distance between the client ports of one member and the next. */
    static final int PORT_STEP = 10;

    private static final String LAYOUT_FILE = "cluster";
    private static final int SMALL_FILE_BYTES = 32;

    /** The time limit for the start of all members. It is long, because the machine may be busy. */
    private static final Duration START_TIMEOUT = Duration.ofMinutes(3);

    private static final Duration STOP_TIMEOUT = Duration.ofSeconds(30);
    private static final int STATUS_TIMEOUT_SECONDS = 2;
    private static final int LOG_LINES_IN_ERROR = 3;

    /**
     * Returns the text of a file without surrounding white space; empty if the file is missing or
     * too large.
     */
    private static String readSmall(Path file) throws IOException {
        return Files.exists(file) && Files.size(file) <= SMALL_FILE_BYTES
                ? Files.readString(file).strip()
                : "";
    }

    private Path pidFile(MemberProcess member) {
        return folder.resolve(member.memberName() + ".pid");
    }

    /**
     * Opens the cluster in the directory.
     *
     * @throws IOException if there is none
     */
    static LocalCluster open(Path folder) throws IOException {
        Path absolute = AbsolutePath.of(folder);
        Path layout = absolute.resolve(LAYOUT_FILE);
        if (!Files.exists(layout)) {
            throw new IOException(
                    "no cluster in " + absolute + "; to create one, use plinth cluster up");
        }
        String text = readSmall(layout);
        if (!text.matches("[1-" + MEMBERS_MAX + "] [0-9]{1,5}")) {
            throw new IOException(layout + " does not contain a number of members and a port");
        }
        String[] words = text.split(" ");
        LocalCluster cluster = new LocalCluster(absolute, new ArrayList<>());
        for (int i = 0; i < Integer.parseInt(words[0]); i++) {
            String name = "m" + (i + 1);
            int port = Integer.parseInt(words[1]) + i * PORT_STEP;
            MemberProcess member =
                    new MemberProcess(
                            name, absolute.resolve(name), absolute.resolve(name + ".log"), port);
            String pid = readSmall(cluster.pidFile(member));
            if (pid.matches("[0-9]{1,18}")) {
                member.adopt(Long.parseLong(pid));
            }
            cluster.members.add(member);
        }
        return cluster;
    }

    /**
     * Opens the cluster in the directory, or creates it.
     *
     * @throws IOException if it exists with another number of members or another port
     */
    static LocalCluster openOrCreate(Path folder, int count, int port) throws IOException {
        if (!Files.exists(folder.resolve(LAYOUT_FILE))) {
            Files.writeString(
                    Files.createDirectories(folder).resolve(LAYOUT_FILE),
                    count + " " + port + "\n");
        }
        LocalCluster found = open(folder);
        int foundPort = found.members.getFirst().clientPort();
        if (found.members.size() != count || foundPort != port) {
            throw new IOException(
                    String.format(
                            Locale.ROOT,
                            "%s already has a cluster of %d members, starting at port %d",
                            found.folder,
                            found.members.size(),
                            foundPort));
        }
        return found;
    }

    /**
     * Starts all members that are not running, and waits until all serve clients.
     *
     * @throws IOException if a member does not start. The message has the last lines of its log
     */
    void up(String launcher, List<String> flags) throws IOException, InterruptedException {
        for (MemberProcess member : members) {
            if (!member.isRunning()) {
                member.start(List.of(launcher, "server"), members, flags);
                Files.writeString(pidFile(member), Long.toString(member.pid()));
            }
        }
        MemberProcess.awaitAll(members, LocalCluster::serves, START_TIMEOUT, LOG_LINES_IN_ERROR);
    }

    private static boolean serves(MemberProcess member) {
        try {
            return member.status(2 * STATUS_TIMEOUT_SECONDS).hasHeader();
        } catch (StatusRuntimeException _) {
            return false;
        }
    }

    /** Stops the members. Returns how many were running. */
    int down() throws IOException {
        List<MemberProcess> running = members.stream().filter(MemberProcess::isRunning).toList();
        for (MemberProcess member : running) {
            member.stop(STOP_TIMEOUT);
            Files.deleteIfExists(pidFile(member));
        }
        return running.size();
    }

    /** Prints the state of each member. Returns whether all are running and agree on the leader. */
    boolean printAndCheckStatus(Console console) {
        // The leader that each member reports; 0 if it has none or does not respond.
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
        for (MemberProcess member : members) {
            String pid = member.isRunning() ? Long.toString(member.pid()) : "-";
            String firstColumns =
                    "%-6s %-8s %-18s %-24s "
                            .formatted(
                                    member.memberName(), pid, member.endpoint(), member.peerUrl());
            if (!member.isRunning()) {
                console.println(firstColumns + "stopped");
                leaders.add(0L);
                continue;
            }
            try {
                StatusResponse status = member.status(STATUS_TIMEOUT_SECONDS);
                boolean isLeader = status.getLeader() == status.getHeader().getMemberId();
                leaders.add(status.getLeader());
                String state =
                        isLeader ? "leader" : status.getLeader() == 0 ? "no leader" : "follower";
                console.println(
                        String.format(
                                Locale.ROOT,
                                "%s%-9s %5d %9d %9d",
                                firstColumns,
                                state,
                                status.getRaftTerm(),
                                status.getRaftIndex(),
                                status.getHeader().getRevision()));
            } catch (StatusRuntimeException e) {
                leaders.add(0L);
                console.println(firstColumns + "no answer: " + e.getStatus().getCode());
            }
        }
        console.println("\nexport ETCDCTL_ENDPOINTS=" + endpoints());
        return leaders.getFirst() != 0 && leaders.stream().distinct().count() == 1;
    }

    private String endpoints() {
        return members.stream().map(MemberProcess::endpoint).collect(Collectors.joining(","));
    }
}
