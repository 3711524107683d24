package dev.plinth.server.interop.past;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.ClusterGrpc;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.Member;
import dev.plinth.api.etcdserverpb.MemberListRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.StatusRequest;
import dev.plinth.api.etcdserverpb.StatusResponse;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.ServerProcess;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** A member that any version of etcd, or Plinth, can run, on any copy of its directory. */
final class Node {
    private static final long CALL_SECONDS = 15;
    private static final String CONFIGURATION = "switched to configuration ";
    private static final Pattern DECIMAL = Pattern.compile("\\d+");

    final String name;
    final int clientPort = LoopbackPorts.free();
    String peerUrl = freeUrl();
    long id;
    boolean isLearner;

    private boolean isPlinth;
    private @Nullable ServerProcess process;
    private @Nullable ManagedChannel channel;

    Node(String name) {
        this.name = name;
    }

    static String freeUrl() {
        return "http://127.0.0.1:" + LoopbackPorts.free();
    }

    String clientUrl() {
        return "http://127.0.0.1:" + clientPort;
    }

    /** Starts a program on this member's directory in {@code folder}, without waiting for it. */
    void start(List<String> program, Path folder, List<String> moreFlags) {
        List<String> flags =
                new ArrayList<>(
                        List.of(
                                "--name=" + name,
                                "--data-dir=" + folder.resolve(name),
                                "--listen-client-urls=" + clientUrl(),
                                "--advertise-client-urls=" + clientUrl(),
                                "--listen-peer-urls=" + peerUrl,
                                "--initial-advertise-peer-urls=" + peerUrl,
                                "--initial-cluster=" + name + "=" + peerUrl,
                                "--logger=zap",
                                "--pre-vote=true",
                                "--heartbeat-interval=50",
                                "--election-timeout=500",
                                "--strict-reconfig-check=false"));
        flags.addAll(moreFlags);
        isPlinth = program.contains("server");
        process = ServerProcess.in(folder, program, clientPort, flags);
        channel = NettyChannelBuilder.forAddress("127.0.0.1", clientPort).usePlaintext().build();
    }

    ServerProcess process() {
        return Objects.requireNonNull(process);
    }

    /** Waits until the member serves. It has then applied all that was committed at its start. */
    void awaitReady() {
        // etcd 3.4 does not log that it is ready.
        process().awaitStartLine("serving client traffic");
        id = status().getHeader().getMemberId();
    }

    /** Stops the member like a supervisor, if it runs. */
    void stop() {
        if (process != null) {
            Objects.requireNonNull(channel).shutdownNow();
            var _ = process.stop();
            process = null;
        }
    }

    void kill() {
        if (process != null) {
            Objects.requireNonNull(channel).shutdownNow();
            process.close();
            process = null;
        }
    }

    /** The voters and learners that raft has logged last. No call shows those of etcd. */
    String raftConfiguration() {
        String line =
                process().log().stream()
                        .filter(each -> each.contains(CONFIGURATION))
                        .toList()
                        .getLast();
        int start = line.indexOf(CONFIGURATION) + CONFIGURATION.length();
        String ids = line.substring(start, line.indexOf('"', start));
        // Plinth logs the IDs in hexadecimal, and etcd in decimal.
        return isPlinth
                ? ids
                : DECIMAL.matcher(ids)
                        .replaceAll(id -> Long.toHexString(Long.parseUnsignedLong(id.group())));
    }

    ClusterGrpc.ClusterBlockingStub cluster() {
        return ClusterGrpc.newBlockingStub(channel)
                .withDeadlineAfter(CALL_SECONDS, TimeUnit.SECONDS);
    }

    private KVGrpc.KVBlockingStub keys() {
        return KVGrpc.newBlockingStub(channel).withDeadlineAfter(CALL_SECONDS, TimeUnit.SECONDS);
    }

    StatusResponse status() {
        return repeat(() ->
                MaintenanceGrpc.newBlockingStub(channel)
                        .withDeadlineAfter(CALL_SECONDS, TimeUnit.SECONDS)
                        .status(StatusRequest.getDefaultInstance()));
    }

    /** Writes a key. Afterwards, this member has applied everything before that write. */
    void put(String key) {
        PutRequest request = PutRequest.newBuilder().setKey(ByteString.copyFromUtf8(key)).build();
        var _ = repeat(() -> keys().put(request));
    }

    long countKeys() {
        ByteString zero = ByteString.copyFrom(new byte[1]);
        RangeRequest all =
                RangeRequest.newBuilder().setKey(zero).setRangeEnd(zero).setCountOnly(true).build();
        return repeat(() -> keys().range(all)).getCount();
    }

    List<Member> members() {
        return repeat(() -> cluster().memberList(MemberListRequest.getDefaultInstance()))
                .getMembersList();
    }

    void awaitApplied(long index) {
        long end = System.nanoTime() + TimeUnit.MINUTES.toNanos(1);
        while (status().getRaftAppliedIndex() < index) {
            assertThat(end - System.nanoTime()).as("%s catches up", name).isPositive();
            pause();
        }
    }

    /** Repeats a call until it succeeds. Calls fail during elections, and while a learner lags. */
    static <T> T repeat(Supplier<T> call) {
        long end = System.nanoTime() + TimeUnit.MINUTES.toNanos(1);
        while (true) {
            try {
                return call.get();
            } catch (StatusRuntimeException e) {
                if (end - System.nanoTime() < 0) {
                    throw e;
                }
                pause();
            }
        }
    }

    private static void pause() {
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(50));
    }
}
