package dev.plinth.server.kubernetes;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.api.mvccpb.Event;
import dev.plinth.api.mvccpb.KeyValue;
import dev.plinth.server.harness.ClusterNode;
import io.grpc.Channel;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.StatusRuntimeException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;

/**
 * Reads a resource as the cache of an API server 1.37 does, and compares every byte. It streams the
 * whole prefix, and takes the next part only when it has decoded the last one. Then it watches from
 * the revision in the stream's header. If the stream fails, it starts over.
 */
final class WatchCache {
    /** Takes the time that an API server needs for one object. */
    interface Decoder {
        void decode() throws InterruptedException;
    }

    private static final int STREAMS_MAX = 5;

    final CompletableFuture<Void> hasFirstPart = new CompletableFuture<>();
    final CompletableFuture<Void> isFilled = new CompletableFuture<>();

    private final Resource resource;
    private final Channel channel;
    private final Decoder decoder;
    private final long[] versions;
    private final List<Status> failedStreams = new CopyOnWriteArrayList<>();
    private long revision;

    WatchCache(Resource resource, Channel channel, Decoder decoder) {
        this.resource = resource;
        this.channel = channel;
        this.decoder = decoder;
        this.versions = new long[resource.objects()];
    }

    Resource resource() {
        return resource;
    }

    List<Status> failedStreams() {
        return List.copyOf(failedStreams);
    }

    /** Runs until an object is deleted, and returns the version that each one had then. */
    long[] run() throws Exception {
        try {
            fill();
        } finally {
            hasFirstPart.complete(null);
            isFilled.complete(null);
        }
        while (true) {
            try {
                watchUntilDeletion();
                return versions;
            } catch (StatusException e) {
                if (!ClusterNode.isTemporary(e.getStatus())) {
                    throw e;
                }
            }
        }
    }

    private void fill() throws InterruptedException {
        while (revision == 0) {
            assertThat(failedStreams).hasSizeLessThan(STREAMS_MAX);
            try {
                revision = stream();
            } catch (StatusRuntimeException e) {
                failedStreams.add(e.getStatus());
                TimeUnit.SECONDS.sleep(1);
            }
        }
    }

    /** Returns the revision of the list. */
    private long stream() throws InterruptedException {
        var parts =
                KVGrpc.newBlockingStub(channel)
                        .withWaitForReady()
                        .rangeStream(
                                RangeRequest.newBuilder()
                                        .setKey(resource.prefix())
                                        .setRangeEnd(resource.prefixEnd())
                                        .build());
        int count = 0;
        long listed = 0;
        while (parts.hasNext()) {
            RangeResponse part = parts.next().getRangeResponse();
            hasFirstPart.complete(null);
            for (KeyValue pair : part.getKvsList()) {
                assertThat(check(pair)).as("the next object of %s", resource).isEqualTo(count);
                versions[count++] = pair.getVersion();
                decoder.decode();
            }
            listed = listed == 0 ? part.getHeader().getRevision() : listed;
        }
        assertThat(count).isEqualTo(resource.objects());
        assertThat(listed).as("the revision in a header").isPositive();
        return listed;
    }

    /** An event that is missing or repeated shows that the list was not one of its revision. */
    private void watchUntilDeletion() throws StatusException, InterruptedException {
        var watch = WatchGrpc.newBlockingV2Stub(channel).withWaitForReady().watch();
        var create =
                WatchCreateRequest.newBuilder()
                        .setKey(resource.prefix())
                        .setRangeEnd(resource.prefixEnd())
                        .setStartRevision(revision + 1)
                        .setPrevKv(true);
        var _ = watch.write(WatchRequest.newBuilder().setCreateRequest(create).build());
        while (true) {
            WatchResponse response = watch.read();
            assertThat(response.getCanceled()).as(response::toString).isFalse();
            for (Event event : response.getEventsList()) {
                int object = check(event.getPrevKv());
                assertThat(event.getPrevKv().getVersion()).isEqualTo(versions[object]);
                if (event.getType() == Event.EventType.DELETE) {
                    return;
                }
                versions[check(event.getKv())]++;
                revision = event.getKv().getModRevision();
            }
        }
    }

    /** Returns the number of the object. */
    private int check(KeyValue pair) {
        int object = resource.objectOf(pair.getKey());
        assertThat(pair.getKey().equals(resource.key(object))).as("%s", pair.getKey()).isTrue();
        assertThat(pair.getValue().equals(resource.value(object, pair.getVersion())))
                .as("object %d of %s has its value", object, resource)
                .isTrue();
        return object;
    }
}
