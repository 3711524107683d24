package dev.plinth.server.sim.files;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RequestHeader;
import dev.plinth.server.replication.member.Proposal;
import dev.plinth.server.sim.CommittedLog;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.SimulatedMember.End;
import dev.plinth.server.sim.SimulatedNetwork;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.Timeline;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.state.apply.EntryWriter;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.walio.io.sim.CallKind;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;

/**
 * A simulated cluster in the format of etcd 3.5. It takes puts while its members crash and restart,
 * and finally all of them crash. Each crash comes within a few calls of a change of names or sizes,
 * because the files are then in a state that other programs seldom see.
 */
public final class CrashedCluster {
    private static final long PUT_NANOS = 15 * SimulationOptions.MILLI;
    private static final long ROUND_NANOS = 2 * SimulationOptions.SECOND;
    private static final int ROUNDS = 4;
    private static final int ROUNDS_MAX = 60;
    private static final int ACKNOWLEDGED_MIN = 100;
    private static final List<CallKind> TRIGGERS =
            List.of(CallKind.RENAME, CallKind.ALLOCATE, CallKind.TRUNCATE, CallKind.REMOVE);

    private final SimulationOptions options;
    private final List<String> peerUrls;
    private final Timeline time = new Timeline(null);
    private final RandomGenerator random;
    private final SimulatedMember[] members;
    private final List<String> acknowledged = new ArrayList<>();
    private int puts;

    /**
     * @param peerUrls one for each of the options' members
     */
    CrashedCluster(SimulationOptions options, List<String> peerUrls) {
        this.options = options;
        this.peerUrls = peerUrls;
        this.random = SimulationOptions.generator(options.seed(), 77);
        this.members = new SimulatedMember[options.members()];
        SimulatedNetwork[] network = new SimulatedNetwork[1];
        CommittedLog committed = new CommittedLog();
        for (int i = 0; i < members.length; i++) {
            members[i] =
                    new SimulatedMember(
                            i, time, options, this::flags, network, committed, log -> log);
        }
        network[0] = new SimulatedNetwork(time, options, members);
    }

    /** The first violation among some seeds, or an empty string. For tests that plant bugs. */
    public static String firstViolation(long first, int count) {
        for (long seed = first; seed < first + count; seed++) {
            SimulationOptions options = SimulationOptions.draw(seed);
            List<String> urls =
                    IntStream.range(0, options.members())
                            .mapToObj(i -> "http://127.0.0.1:" + (2380 + i))
                            .toList();
            try {
                var _ = new CrashedCluster(options, urls).run();
            } catch (Violation e) {
                return "seed " + seed + ": " + e.getMessage();
            }
        }
        return "";
    }

    private List<String> flags(int index, String unusedUrl) {
        List<String> flags = new ArrayList<>(options.memberFlags(index));
        flags.addAll(identityFlags(index));
        flags.addAll(List.of("--compat-version=3.5", "--max-wals=1"));
        return flags;
    }

    /** The flags that say who a member is. etcd has the same ones. */
    List<String> identityFlags(int index) {
        List<String> cluster =
                IntStream.range(0, peerUrls.size())
                        .mapToObj(i -> "m" + i + "=" + peerUrls.get(i))
                        .toList();
        return List.of(
                "--name=m" + index,
                "--initial-cluster=" + String.join(",", cluster),
                "--initial-advertise-peer-urls=" + peerUrls.get(index));
    }

    /** Runs until all members have crashed. Returns the keys whose puts were acknowledged. */
    List<String> run() {
        List.of(members).forEach(SimulatedMember::start);
        put();
        for (int round = 0; round < ROUNDS || acknowledged.size() < ACKNOWLEDGED_MIN; round++) {
            if (round == ROUNDS_MAX) {
                throw new AssertionError("only " + acknowledged.size() + " puts have succeeded");
            }
            time.passUntil(time.now() + ROUND_NANOS);
            SimulatedMember victim = members[random.nextInt(members.length)];
            crash(List.of(victim));
            victim.start();
        }
        time.passUntil(time.now() + random.nextLong(ROUND_NANOS));
        crash(List.of(members));
        return acknowledged;
    }

    private void crash(List<SimulatedMember> victims) {
        for (SimulatedMember victim : victims) {
            End end = random.nextBoolean() ? End.KILL : End.POWER_LOSS;
            CallKind trigger = TRIGGERS.get(random.nextInt(TRIGGERS.size()));
            victim.disk().faults().stall(trigger, 1, () -> victim.endWithinCall(5, end));
        }
        time.passUntil(time.now() + ROUND_NANOS);
        victims.forEach(victim -> victim.end(End.POWER_LOSS));
    }

    private void put() {
        SimulatedMember asked = members[random.nextInt(members.length)];
        String key = "key/" + puts++;
        byte[] value = new byte[random.nextInt(2000)];
        random.nextBytes(value);
        asked.call(
                asked.life(),
                () -> {
                    propose(asked, key, value);
                    asked.up().purgeLog();
                });
        time.after(PUT_NANOS, this::put);
    }

    private void propose(SimulatedMember asked, String key, byte[] value) {
        long id = asked.member().nextRequestId();
        byte[] entry =
                EntryWriter.encode(
                        InternalRaftRequest.PUT_FIELD_NUMBER,
                        PutRequest.newBuilder()
                                .setKey(ByteString.copyFromUtf8(key))
                                .setValue(ByteString.copyFrom(value))
                                .build(),
                        RequestHeader.newBuilder().setID(id).build());
        asked.member()
                .propose(
                        new Proposal() {
                            @Override
                            public long requestId() {
                                return id;
                            }

                            @Override
                            public byte[] entry() {
                                return entry;
                            }

                            @Override
                            public int entryLength() {
                                return entry.length;
                            }

                            @Override
                            public void applied(ApplyResult result) {
                                acknowledged.add(key);
                            }

                            @Override
                            public void failed(RefusedException reason) {
                                // The key may exist or not.
                            }
                        });
    }

    /** Writes a member's data directory to real files. */
    void copy(int index, Path target) throws IOException {
        copy(members[index].disk(), members[index].config().identity().dataDir(), target);
    }

    private static void copy(SimulatedDisk disk, Path source, Path target) throws IOException {
        if (!disk.status(source).isDirectory()) {
            Files.write(target, disk.content(source));
            return;
        }
        Files.createDirectory(target);
        for (String name : disk.list(source)) {
            copy(disk, source.resolve(name), target.resolve(name));
        }
    }
}
