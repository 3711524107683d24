package dev.plinth.lab.compare;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.lab.load.ClosedLoop;
import dev.plinth.lab.load.Workload;
import io.grpc.ManagedChannel;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import java.io.IOException;
import java.util.concurrent.TimeUnit;

/**
 * A follower in a measured cluster, which a benchmark stops or suspends for a while, so that it has
 * to catch up afterwards.
 *
 * @param process the follower
 * @param leader the member that it follows
 * @param usesPause true if {@link #takeOffline} suspends the process, false if it stops it
 */
record Follower(PeerProcess process, PeerProcess leader, boolean usesPause) {
    /** The smallest cluster that keeps working without one member. */
    static final int MEMBERS = 3;

    private static final long CATCH_UP_TIMEOUT_SECONDS = 300;

    /** Picks one of the current followers. */
    static Follower of(PeerCluster cluster, boolean usesPause) throws IOException {
        PeerProcess leader = cluster.leadingMember();
        PeerProcess follower =
                cluster.members().stream()
                        .filter(member -> member != leader)
                        .findFirst()
                        .orElseThrow();
        return new Follower(follower, leader, usesPause);
    }

    /**
     * Returns the writes that a follower misses. Each puts a different key, and their values add up
     * to {@code --behind} MiB.
     *
     * @param sizeFlag the name of the flag with the size of a value
     * @throws CommandFailure if {@code --behind} is smaller than one value
     */
    static Workload.Requests missedWrites(ParsedFlags flags, String sizeFlag)
            throws CommandFailure {
        int valueSize = flags.count(sizeFlag, 1);
        long count = ((long) flags.count("behind", /* min= */ 1) << 20) / valueSize;
        if (count == 0) {
            throw new CommandFailure("--behind must have room for one value of --" + sizeFlag);
        }
        return Workload.Requests.of(Math.toIntExact(count), valueSize);
    }

    /** Suspends or stops the follower. */
    void takeOffline() throws IOException, InterruptedException {
        if (usesPause) {
            process.pause();
        } else {
            process.stop();
        }
    }

    /** Puts to the leader as fast as 16 clients on 8 connections can. */
    void writeToLeader(Workload.Requests requests, long count)
            throws IOException, InterruptedException {
        ClosedLoop.put(leader.endpoint(), /* connections= */ 8, requests, /* clients= */ 16, count)
                .requireNoFailure();
    }

    /** Resumes or restarts the follower, and returns when it has caught up. */
    void bringBack() throws IOException, InterruptedException {
        if (usesPause) {
            process.resume();
        } else {
            process.restart();
        }
        awaitLinearizableRead();
    }

    /**
     * Waits until the follower has caught up. It responds to a linearizable read only after it has
     * applied everything that was committed at the time of the request.
     */
    void awaitLinearizableRead() {
        long deadlineNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(CATCH_UP_TIMEOUT_SECONDS);
        ManagedChannel channel =
                NettyChannelBuilder.forTarget(process.endpoint()).usePlaintext().build();
        try {
            while (true) {
                try {
                    KVGrpc.newBlockingStub(channel)
                            .withWaitForReady()
                            .withDeadlineAfter(CATCH_UP_TIMEOUT_SECONDS, TimeUnit.SECONDS)
                            .range(
                                    RangeRequest.newBuilder()
                                            .setKey(ByteString.copyFromUtf8("?"))
                                            .build());
                    return;
                } catch (StatusRuntimeException e) {
                    // A member gives up on such a read after some seconds, so try again.
                    if (e.getStatus().getCode() != Status.Code.UNAVAILABLE
                            || System.nanoTime() > deadlineNanos) {
                        throw e;
                    }
                }
            }
        } finally {
            channel.shutdownNow();
        }
    }

    /** How many snapshots the leader has sent to any follower so far. */
    long snapshotsSent() throws IOException {
        return leader.metrics().getOrDefault("etcd_network_snapshot_send_success", 0.0).longValue();
    }
}
