package dev.plinth.server.kubernetes;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.MemoryGroup;
import io.grpc.ChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.Status;
import io.grpc.TlsChannelCredentials;
import io.grpc.netty.NettyChannelBuilder;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Three API servers of Kubernetes 1.37 fill all their caches at once from a member with 256 MiB,
 * while a controller changes the objects. {@link WatchCache} takes the place of their storage
 * layer, because the real API server of the other tests is too old to call {@code RangeStream}.
 */
@Timeout(value = 10, unit = TimeUnit.MINUTES)
class CacheFillIT {
    private static final int API_SERVERS = 3;

    /** Twenty resources have 12 MiB each, which is more than a client's window holds. */
    private static final List<Resource> RESOURCES =
            IntStream.range(0, 60).mapToObj(i -> new Resource(i, i < 20 ? 1500 : 20)).toList();

    /** About 100 KiB a second, as with a conversion webhook. */
    private static final long SLOW_DECODE_MILLIS = 80;

    /** Longer than a client may pause, and than a call may wait for memory. */
    private static final long SLOW_SECONDS = 40;

    private static final long CALL_SECONDS = 5;
    private static final long UPDATE_PACE_MILLIS = 20;

    @TempDir Path dir;

    /** An API server has one connection for each resource. A proxy would combine them. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void slowDecodersLoseNoStream(boolean sharesConnection) throws Exception {
        try (MemoryGroup group = MemoryGroup.of(256 << 20);
                ControlPlaneMembers members = start(group.runner());
                ControlPlane plane = new ControlPlane(members, sharesConnection)) {
            plane.startCaches();
            TimeUnit.SECONDS.sleep(SLOW_SECONDS);
            assertThat(plane.finish()).isEmpty();
        }
    }

    /** Two processes do not fit into a limit of 256 MiB, so these only have the heap for it. */
    @Test
    void takeOverEndsStreamsWithUnavailableAndTheNextOnesSucceed() throws Exception {
        try (ControlPlaneMembers members =
                        start(List.of("env", "PLINTH_SERVER_OPTS=-XX:MaxRAM=256m"));
                ControlPlane plane = new ControlPlane(members, /* sharesConnection= */ false)) {
            plane.startCaches();
            members.nodes().getFirst().takeOver();
            assertThat(plane.finish()).isNotEmpty().allMatch(ClusterNode::isTemporary);
        }
    }

    private ControlPlaneMembers start(List<String> runner) {
        ClusterNode node = ClusterNode.plinthBy(runner, "m1", dir);
        return new ControlPlaneMembers(dir, List.of(node), "localhost").awaitReady();
    }

    /** The API servers and the controller. */
    private static final class ControlPlane implements AutoCloseable {
        private final ClusterNode node;
        private final ChannelCredentials credentials;
        private final boolean sharesConnection;
        private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
        private final List<ManagedChannel> channels = new ArrayList<>();
        private final ManagedChannel controller;
        private final Map<WatchCache, Future<long[]>> caches = new LinkedHashMap<>();

        /** By resource and object. */
        private final long[][] versions = new long[RESOURCES.size()][];

        private final FutureTask<Boolean> updates = new FutureTask<>(this::update);
        private volatile boolean isSlow = true;
        private volatile boolean isUpdating = true;

        ControlPlane(ControlPlaneMembers members, boolean sharesConnection) throws IOException {
            this.node = members.nodes().getFirst();
            this.sharesConnection = sharesConnection;
            this.credentials =
                    TlsChannelCredentials.newBuilder()
                            .trustManager(members.authority().certificate().toFile())
                            .keyManager(
                                    members.client().certificate().toFile(),
                                    members.client().key().toFile())
                            .build();
            this.controller = connect();
        }

        /** As in Go, the window begins at 64 KiB and grows with the measured bandwidth. */
        private ManagedChannel connect() {
            int port = URI.create(ControlPlaneMembers.url(node)).getPort();
            channels.add(
                    NettyChannelBuilder.forAddress(node.host(), port, credentials)
                            .initialFlowControlWindow(64 << 10)
                            .maxInboundMessageSize(Integer.MAX_VALUE)
                            .build());
            return channels.getLast();
        }

        private KVGrpc.KVBlockingStub keys() {
            return KVGrpc.newBlockingStub(controller)
                    .withWaitForReady()
                    .withDeadlineAfter(CALL_SECONDS, TimeUnit.SECONDS);
        }

        /** Creates the objects, and returns when each cache has got its first ones. */
        void startCaches() throws Exception {
            RESOURCES.forEach(this::create);
            threads.execute(updates);
            List<WatchCache> all = new ArrayList<>();
            for (int server = 0; server < API_SERVERS; server++) {
                for (Resource resource : RESOURCES) {
                    boolean isShared = sharesConnection && resource.number() > 0;
                    WatchCache cache =
                            new WatchCache(
                                    resource,
                                    isShared ? channels.getLast() : connect(),
                                    this::decode);
                    all.add(cache);
                }
            }
            all.forEach(cache -> caches.put(cache, threads.submit(cache::run)));
            for (WatchCache cache : caches.keySet()) {
                cache.hasFirstPart.get();
            }
        }

        private void create(Resource resource) {
            versions[resource.number()] = new long[resource.objects()];
            TxnRequest.Builder batch = TxnRequest.newBuilder();
            for (int object = 0; object < resource.objects(); object++) {
                batch.addSuccessBuilder().setRequestPut(nextVersion(resource, object));
                if (batch.getSuccessCount() == 50 || object == resource.objects() - 1) {
                    var _ = keys().txn(batch.build());
                    batch.clear();
                }
            }
        }

        private PutRequest nextVersion(Resource resource, int object) {
            return PutRequest.newBuilder()
                    .setKey(resource.key(object))
                    .setValue(resource.value(object, ++versions[resource.number()][object]))
                    .build();
        }

        private void decode() throws InterruptedException {
            if (isSlow) {
                TimeUnit.MILLISECONDS.sleep(SLOW_DECODE_MILLIS);
            }
        }

        /** Changes objects and reads them back. Each call must succeed at the first attempt. */
        private boolean update() throws InterruptedException {
            SplittableRandom random = new SplittableRandom(1);
            while (isUpdating) {
                Resource resource = RESOURCES.get(random.nextInt(RESOURCES.size()));
                PutRequest put = nextVersion(resource, random.nextInt(resource.objects()));
                var _ = keys().put(put);
                var read = keys().range(RangeRequest.newBuilder().setKey(put.getKey()).build());
                assertThat(read.getKvs(0).getValue()).isEqualTo(put.getValue());
                TimeUnit.MILLISECONDS.sleep(UPDATE_PACE_MILLIS);
            }
            return true;
        }

        /**
         * Lets the decoders go at full speed, and checks that all caches arrive at the controller's
         * state. Returns why streams have failed.
         */
        List<Status> finish() throws Exception {
            isSlow = false;
            List<Status> failures = new ArrayList<>();
            for (WatchCache cache : caches.keySet()) {
                cache.isFilled.get();
                failures.addAll(cache.failedStreams());
            }
            isUpdating = false;
            updates.get();
            for (Resource resource : RESOURCES) {
                var _ =
                        keys().deleteRange(
                                        DeleteRangeRequest.newBuilder()
                                                .setKey(resource.key(0))
                                                .build());
            }
            for (Map.Entry<WatchCache, Future<long[]>> cache : caches.entrySet()) {
                assertThat(cache.getValue().get())
                        .isEqualTo(versions[cache.getKey().resource().number()]);
            }
            return failures;
        }

        @Override
        public void close() {
            threads.shutdownNow();
            channels.forEach(ManagedChannel::shutdownNow);
            threads.close();
        }
    }
}
