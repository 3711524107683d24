package dev.plinth.server.interop.past;

import dev.plinth.api.etcdserverpb.Member;
import dev.plinth.api.etcdserverpb.MemberAddRequest;
import dev.plinth.api.etcdserverpb.MemberPromoteRequest;
import dev.plinth.api.etcdserverpb.MemberRemoveRequest;
import dev.plinth.api.etcdserverpb.MemberUpdateRequest;
import dev.plinth.server.harness.CommandRun;
import dev.plinth.walio.peers.Peers;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;

/**
 * Gives a cluster a random past: etcd 3.4.23 and then 3.5.16 add, promote, move and remove members,
 * refuse some changes, restore snapshots and force a new cluster.
 */
final class Past implements AutoCloseable {
    private static final String OLD = "3.4.23";
    private static final String NEWER = "3.5.16";
    private static final int NODES_MAX = 3;

    /** The members that run. The cluster may also list a learner that is lost. */
    final List<Node> nodes = new ArrayList<>();

    private final RandomGenerator random;
    private final Path root;
    private final List<String> steps = new ArrayList<>();
    private Path folder;
    private String version;
    private List<String> program;
    private String snapshotFlag;
    private int names;

    Past(long seed, Path root) throws IOException {
        this.random = new SplittableRandom(seed);
        this.root = root;
        this.folder = Files.createTempDirectory(root, "cluster");
        this.version = random.nextInt(3) > 0 ? OLD : NEWER;
        this.program = List.of(Peers.ofOldEtcd(version, "etcd").toString());
        this.snapshotFlag = "--snapshot-count=" + List.of(5, 25, 100_000).get(random.nextInt(3));
    }

    /** Runs the past, and returns the folder with the stopped members' directories. */
    Path run(int stepCount) throws IOException {
        steps.add("found with " + version + " " + snapshotFlag);
        nodes.add(newNode());
        startAll();
        int upgradeStep = random.nextInt(stepCount);
        for (int step = 0; step < stepCount; step++) {
            if (step == upgradeStep && version.equals(OLD)) {
                steps.add("upgrade");
                stopAll();
                version = NEWER;
                program = List.of(Peers.ofOldEtcd(version, "etcd").toString());
                startAll();
                awaitVersion35();
            }
            for (int i = random.nextInt(6); i >= 0; i--) {
                voter().put("key" + random.nextLong());
            }
            change();
        }
        awaitVersion35();
        settle();
        stopAll();
        return folder;
    }

    private void awaitVersion35() {
        nodes.forEach(node -> node.process().awaitLine("\"cluster-version\":\"3.5\""));
    }

    private void change() throws IOException {
        Node any = nodes.get(random.nextInt(nodes.size()));
        Node learner = nodes.stream().filter(node -> node.isLearner).findAny().orElse(null);
        int draw = random.nextInt(12);
        if (draw < 6 && learner != null && random.nextInt(3) > 0) {
            promote(learner);
        } else if (draw < 6 && nodes.size() < NODES_MAX) {
            boolean isLearner = random.nextInt(4) > 0;
            // kubeadm promotes each new member at once.
            if (add(isLearner) && isLearner && random.nextBoolean()) {
                promote(nodes.getLast());
            }
        } else if (draw < 7) {
            steps.add("add a voter with the URL of " + any.name);
            var _ = requestAddition(any.peerUrl, /* isLearner= */ false);
        } else if (draw < 9) {
            move(any);
        } else if (draw < 10 && nodes.size() > 1 && !any.equals(voter())) {
            remove(any);
        } else if (draw < 11) {
            restore();
        } else {
            force();
        }
        settle();
    }

    private Node newNode() {
        return new Node("m" + ++names);
    }

    Node voter() {
        return nodes.stream().filter(node -> !node.isLearner).findFirst().orElseThrow();
    }

    /** Waits until all members have applied the same entries. */
    void settle() {
        voter().put("settled");
        long index = voter().status().getRaftIndex();
        nodes.forEach(node -> node.awaitApplied(index));
    }

    /** Makes the later steps run another program, on the directories in another folder. */
    void switchTo(List<String> newProgram, Path newFolder) {
        program = newProgram;
        folder = newFolder;
        snapshotFlag = "--snapshot-count=100000";
    }

    /** Lets the next starts take a snapshot after each entry. */
    void takeSnapshotsOften() {
        snapshotFlag = "--snapshot-count=1";
    }

    void startAll() {
        nodes.forEach(node -> start(node));
        nodes.forEach(Node::awaitReady);
    }

    private void start(Node node, String... flags) {
        List<String> all = new ArrayList<>(List.of(flags));
        all.add(snapshotFlag);
        node.start(program, folder, all);
    }

    void stopAll() {
        nodes.forEach(Node::stop);
    }

    /** Adds a member and starts it. Returns false if the cluster refuses it. */
    boolean add(boolean isLearner) {
        Node node = newNode();
        node.isLearner = isLearner;
        Predicate<Member> isNew = member -> member.getPeerURLsList().contains(node.peerUrl);
        List<Member> members = requestAddition(node.peerUrl, isLearner);
        steps.add("add " + node.name + (isLearner ? " as learner" : ""));
        if (members.stream().noneMatch(isNew)) {
            steps.add("refused");
            return false;
        }
        String cluster =
                members.stream()
                        .map(each ->
                                (isNew.test(each) ? node.name : "id" + each.getID())
                                        + "="
                                        + each.getPeerURLs(0))
                        .collect(Collectors.joining(","));
        // The new member asks any of the others for the list.
        long index = voter().status().getRaftIndex();
        nodes.forEach(other -> other.awaitApplied(index));
        nodes.add(node);
        start(node, "--initial-cluster=" + cluster, "--initial-cluster-state=existing");
        node.awaitReady();
        return true;
    }

    /** Returns the members after the request, whether it was refused or not. */
    private List<Member> requestAddition(String url, boolean isLearner) {
        var request = MemberAddRequest.newBuilder().addPeerURLs(url).setIsLearner(isLearner);
        var _ = isAccepted(() -> voter().cluster().memberAdd(request.build()));
        return voter().members();
    }

    /** Repeats a change until the cluster has accepted or refused it. */
    private static boolean isAccepted(Supplier<?> change) {
        return Node.repeat(() -> {
            try {
                var _ = change.get();
                return true;
            } catch (StatusRuntimeException e) {
                Status.Code code = e.getStatus().getCode();
                boolean isRefusal =
                        code == Status.Code.NOT_FOUND || code == Status.Code.FAILED_PRECONDITION;
                if (isRefusal && !String.valueOf(e.getMessage()).contains("in sync")) {
                    return false;
                }
                throw e;
            }
        });
    }

    /** etcd refuses this if the learner has moved. */
    void promote(Node learner) {
        var request = MemberPromoteRequest.newBuilder().setID(learner.id).build();
        learner.isLearner = !isAccepted(() -> voter().cluster().memberPromote(request));
        steps.add("promote " + learner.name + (learner.isLearner ? ", refused" : ""));
    }

    private void move(Node node) {
        steps.add("move " + node.name);
        String url = Node.freeUrl();
        var request = MemberUpdateRequest.newBuilder().setID(node.id).addPeerURLs(url).build();
        var _ = Node.repeat(() -> voter().cluster().memberUpdate(request));
        long index = voter().status().getRaftIndex();
        nodes.forEach(each -> each.awaitApplied(index));
        node.stop();
        node.peerUrl = url;
        start(node);
        node.awaitReady();
    }

    private void remove(Node node) {
        steps.add("remove " + node.name);
        var request = MemberRemoveRequest.newBuilder().setID(node.id).build();
        var _ = isAccepted(() -> voter().cluster().memberRemove(request));
        node.kill();
        nodes.remove(node);
    }

    /** Restores a snapshot for some of the same members, which get their first IDs, or new ones. */
    private void restore() throws IOException {
        // Operators often keep an old etcdctl.
        String tool = random.nextBoolean() ? OLD : version;
        String etcdctl = Peers.ofOldEtcd(tool, "etcdctl").toString();
        Path snapshot = folder.resolve("snapshot.db");
        CommandRun.of(
                        etcdctl,
                        "--endpoints=" + voter().clientUrl(),
                        "snapshot",
                        "save",
                        snapshot.toString())
                .succeeded();
        nodes.forEach(Node::kill);
        nodes.removeIf(_ -> random.nextBoolean());
        while (nodes.isEmpty() || (nodes.size() < NODES_MAX && random.nextBoolean())) {
            nodes.add(newNode());
        }
        folder = Files.createTempDirectory(root, "cluster");
        String cluster =
                nodes.stream()
                        .map(node -> node.name + "=" + node.peerUrl)
                        .collect(Collectors.joining(","));
        steps.add("restore " + nodes.stream().map(node -> node.name).toList() + " with " + tool);
        for (Node node : nodes) {
            node.isLearner = false;
            CommandRun.of(
                            etcdctl,
                            "snapshot",
                            "restore",
                            snapshot.toString(),
                            "--name=" + node.name,
                            "--data-dir=" + folder.resolve(node.name),
                            "--initial-cluster=" + cluster,
                            "--initial-advertise-peer-urls=" + node.peerUrl)
                    .succeeded();
        }
        startAll();
    }

    void force() {
        Node survivor = voter();
        steps.add("force " + survivor.name);
        survivor.stop();
        nodes.forEach(Node::kill);
        nodes.retainAll(List.of(survivor));
        start(survivor, "--force-new-cluster");
        survivor.awaitReady();
    }

    @Override
    public void close() {
        nodes.forEach(Node::kill);
    }

    @Override
    public String toString() {
        return String.join("; ", steps);
    }
}
