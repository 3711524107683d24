package dev.plinth.proxy;

import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.Channel;
import io.grpc.Status;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Serves many {@link ClientWatch}es with few {@link SharedWatch}es, which the gRPC proxy opens at
 * the cluster. The client watches that a shared watch serves are its <em>receivers</em>.
 *
 * <p>Each client watch first gets a separate watch at the cluster, so that the cluster checks the
 * client's permissions and determines the first revision. As soon as an older shared watch of the
 * same keys has reached the same position, the client watch moves there, and the separate one ends.
 * If a client is too slow, its watch moves back to a separate one, which is read at the client's
 * speed. If a member fails, all watches resume at another member.
 *
 * <p>The lock of this object guards all state, including that of the classes which it uses.
 */
final class WatchProxy extends WatchGrpc.WatchImplBase implements WatchUpstream.Owner {
    /** A client is too slow if more bytes than this wait for it. */
    private static final int WAITING_BYTES_MAX = 4 << 20;

    /** The base of the pause before watches resume. It doubles with each broken stream. */
    private static final long RETRY_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(25);

    private static final int PAUSE_DOUBLINGS_MAX = 6;

    /**
     * The watch id of a response that belongs to no single watch: a refusal, or the response to a
     * progress request.
     */
    private static final long NO_ID = -1;

    /**
     * Identifies a group of watches that may be merged. {@code sharingKey} is their request without
     * its id and start revision.
     */
    private record GroupKey(WatchCreateRequest sharingKey, boolean requiresLeader) {
        static GroupKey of(SharedWatch watch) {
            return new GroupKey(watch.sharingKey(), watch.upstream().caller().requiresLeader());
        }
    }

    private final Channel cluster;
    private final KeyNamespace namespace;
    private final ProxyMetrics metrics;
    private final MemoryBudget memory;
    private final TaskScheduler scheduler;

    /**
     * The stream to the cluster for each identity. The paced streams, which each serve one slow
     * client at its speed, are not in this map.
     */
    private final Map<ClientIdentity, WatchUpstream> upstreams = new HashMap<>();

    private final Map<GroupKey, Set<SharedWatch>> groups = new HashMap<>();

    /** The newest header from the cluster, for responses that the proxy itself creates. */
    private ResponseHeader latestHeader = ResponseHeader.getDefaultInstance();

    /** The number of streams to the cluster that broke since the last response. */
    private int failures;

    WatchProxy(
            Channel cluster,
            KeyNamespace namespace,
            ProxyMetrics metrics,
            MemoryBudget memory,
            TaskScheduler scheduler) {
        this.memory = memory;
        this.cluster = cluster;
        this.namespace = namespace;
        this.metrics = metrics;
        this.scheduler = scheduler;
    }

    // ---------------------------------------------------------------- clients

    @Override
    public StreamObserver<WatchRequest> watch(StreamObserver<WatchResponse> responses) {
        ServerCallStreamObserver<WatchResponse> client =
                (ServerCallStreamObserver<WatchResponse>) responses;
        ClientStream stream = new ClientStream(ClientIdentity.current(), client, memory);
        client.disableAutoRequest();
        client.setOnReadyThreshold(WAITING_BYTES_MAX);
        client.setOnReadyHandler(() -> onReady(stream));
        client.setOnCancelHandler(() -> end(stream, Status.CANCELLED));
        client.request(1);
        return new StreamObserver<>() {
            @Override
            public void onNext(WatchRequest request) {
                onRequest(stream, request);
            }

            @Override
            public void onError(Throwable failure) {
                end(stream, Status.fromThrowable(failure));
            }

            // The client sends no more requests, but still wants events.
            @Override
            public void onCompleted() {}
        };
    }

    private synchronized void onReady(ClientStream stream) {
        stream.onReady();
    }

    private synchronized void end(ClientStream stream, Status status) {
        stream.end(status);
        List.copyOf(stream.watches().values()).forEach(this::remove);
    }

    private synchronized void onRequest(ClientStream stream, WatchRequest request) {
        // The request was on its way when the stream ended. Nobody would cancel its watch.
        if (stream.isEnded()) {
            return;
        }
        switch (request.getRequestUnionCase()) {
            case CREATE_REQUEST -> create(stream, request.getCreateRequest());
            case CANCEL_REQUEST -> {
                ClientWatch watch = stream.watches().get(request.getCancelRequest().getWatchId());
                if (watch != null) {
                    cancel(watch);
                }
            }
            case PROGRESS_REQUEST -> {
                stream.beginProgressRequest();
                stream.watches().values().stream()
                        .flatMap(watch -> Stream.ofNullable(watch.source()))
                        .map(SharedWatch::upstream)
                        .collect(Collectors.toSet())
                        .forEach(WatchUpstream::requestProgress);
            }
            case REQUESTUNION_NOT_SET -> {}
        }
        stream.requestHandled();
    }

    private void create(ClientStream stream, WatchCreateRequest request) {
        long id = stream.idFor(request.getWatchId());
        if (id == NO_ID) {
            refuseCreation(stream, "mvcc: duplicate watch ID provided on the WatchStream");
            return;
        }
        ClientWatch watch = new ClientWatch(stream, id, request);
        try {
            stream.add(watch);
        } catch (RefusedException refused) {
            refuseCreation(stream, ErrorMapping.goClientText(refused));
            return;
        }
        stream.creationRequested();
        startSeparateWatch(watch, upstream(stream.caller()));
    }

    private void refuseCreation(ClientStream stream, String reason) {
        stream.send(
                WatchResponse.newBuilder()
                        .setHeader(latestHeader)
                        .setWatchId(NO_ID)
                        .setCreated(true)
                        .setCanceled(true)
                        .setCancelReason(reason)
                        .build());
    }

    private void cancel(ClientWatch watch) {
        if (!watch.isAnnounced()) {
            // The cluster has not created the watch yet. onCreated() will cancel it.
            watch.abandon();
            return;
        }
        remove(watch);
        watch.stream()
                .send(
                        WatchResponse.newBuilder()
                                .setHeader(latestHeader)
                                .setWatchId(watch.id())
                                .setCanceled(true)
                                .build());
    }

    private void remove(ClientWatch watch) {
        watch.stream().remove(watch);
        detach(watch);
    }

    // ---------------------------------------------------------------- watches of the cluster

    private WatchUpstream upstream(ClientIdentity caller) {
        return upstreams.computeIfAbsent(
                caller,
                _ -> new WatchUpstream(cluster, caller, /* isPaced= */ false, namespace, this));
    }

    /** Starts a separate watch of the cluster for a client's watch. */
    private void startSeparateWatch(ClientWatch watch, WatchUpstream upstream) {
        SharedWatch own = new SharedWatch(watch.sharingKey());
        own.add(watch);
        upstream.createWatch(own, watch.nextRevision());
        repeatProgressRequest(watch);
    }

    /** Requests progress again if the client still waits for it and the watch has moved. */
    private static void repeatProgressRequest(ClientWatch watch) {
        SharedWatch source = watch.source();
        if (source != null && watch.stream().awaitsProgressOf(watch)) {
            source.upstream().requestProgress();
        }
    }

    /** Removes a client watch from its shared watch, which ends if it has no other receiver. */
    private void detach(ClientWatch watch) {
        SharedWatch source = watch.source();
        if (source == null) {
            return;
        }
        watch.setSource(null);
        source.receivers().remove(watch);
        if (source.receivers().isEmpty()) {
            close(source);
        } else {
            metrics.coalescedWatches().add(-1);
        }
    }

    private void close(SharedWatch watch) {
        leaveGroup(watch);
        WatchUpstream upstream = watch.upstream();
        upstream.cancelWatch(watch);
        endIfEmpty(upstream);
    }

    private void endIfEmpty(WatchUpstream upstream) {
        if (upstream.isEmpty()) {
            upstreams.remove(upstream.caller(), upstream);
            upstream.end();
        }
    }

    private void leaveGroup(SharedWatch watch) {
        groups.computeIfPresent(
                GroupKey.of(watch),
                (_, group) -> {
                    group.remove(watch);
                    return group.isEmpty() ? null : group;
                });
    }

    /**
     * Adds a watch to its group. If an older watch of the group can serve this watch's clients
     * without a gap or a repetition, moves the clients there and closes this watch.
     */
    private void mergeIntoOlder(SharedWatch watch) {
        Set<SharedWatch> group =
                groups.computeIfAbsent(GroupKey.of(watch), _ -> new LinkedHashSet<>());
        group.add(watch);
        for (SharedWatch older : group) {
            // The set is in the order of joining, so the remaining watches are newer.
            if (older == watch) {
                return;
            }
            if (older.canTakeClientsOf(watch)) {
                for (ClientWatch receiver : watch.receivers()) {
                    older.add(receiver);
                    repeatProgressRequest(receiver);
                }
                watch.receivers().clear();
                // The metric counts the watches of the cluster that sharing saves. This saves one
                // more.
                metrics.coalescedWatches().add(1);
                close(watch);
                return;
            }
        }
    }

    // -------------------------------------------------------------- responses

    @Override
    public synchronized void onResponse(WatchUpstream upstream, WatchResponse response) {
        failures = 0;
        if (response.getHeader().getRevision() >= latestHeader.getRevision()) {
            latestHeader = response.getHeader();
        }
        if (response.getCreated()) {
            SharedWatch watch = upstream.pollPendingWatch();
            if (watch != null && !watch.receivers().isEmpty()) {
                onCreated(watch, response);
            }
        } else if (response.getWatchId() == NO_ID) {
            onProgress(upstream, response.getHeader());
        } else {
            SharedWatch watch = upstream.watch(response.getWatchId());
            if (watch != null) {
                onEvents(watch, response);
            }
        }
        if (upstream.isPaced()) {
            upstream.watches().stream()
                    .flatMap(watch -> watch.receivers().stream())
                    .forEach(watch -> watch.stream().readUpstreamWhenReady(upstream));
        }
    }

    private void onCreated(SharedWatch watch, WatchResponse response) {
        if (response.getCanceled()) {
            onCancelled(watch, response);
            return;
        }
        watch.markCreated(response.getHeader().getRevision());
        for (ClientWatch receiver : List.copyOf(watch.receivers())) {
            if (!receiver.isAnnounced()) {
                receiver.announce(response);
                receiver.stream().creationEnded();
            }
            watch.advance(receiver.nextRevision(), response.getHeader().getRevision());
            if (receiver.isAbandoned()) {
                cancel(receiver);
            }
        }
        if (!watch.receivers().isEmpty()) {
            mergeIntoOlder(watch);
        }
    }

    private void onEvents(SharedWatch watch, WatchResponse response) {
        if (response.getCanceled()) {
            onCancelled(watch, response);
            return;
        }
        long revision = response.getHeader().getRevision();
        metrics.coalescedEvents().add(watch.receivers().size() - 1);
        if (response.getEventsCount() == 0) {
            watch.advance(revision + 1, revision);
            watch.receivers().forEach(receiver -> receiver.deliverProgress(response));
        } else {
            long next =
                    response.getEvents(response.getEventsCount() - 1).getKv().getModRevision() + 1;
            watch.advance(next, revision);
            for (ClientWatch receiver : List.copyOf(watch.receivers())) {
                if (watch.upstream().isPaced() || receiver.stream().isReady()) {
                    receiver.deliver(response, next);
                } else {
                    // The client is too slow, so it gets a stream of its own.
                    detach(receiver);
                    startSeparateWatch(
                            receiver,
                            new WatchUpstream(
                                    cluster,
                                    receiver.stream().caller(),
                                    /* isPaced= */ true,
                                    namespace,
                                    this));
                }
            }
        }
        if (!watch.receivers().isEmpty()) {
            mergeIntoOlder(watch);
        }
    }

    /**
     * Handles the cluster's response to a progress request. The response may be older than some
     * watches. If a client waits for the progress of one of these, the proxy asks again.
     */
    private static void onProgress(WatchUpstream upstream, ResponseHeader header) {
        upstream.progressReceived();
        boolean isIncomplete = false;
        for (SharedWatch watch : upstream.watches()) {
            if (watch.acceptProgressResponse(header.getRevision())) {
                recordProgress(watch, header);
            } else {
                isIncomplete |=
                        watch.receivers().stream()
                                .anyMatch(each -> each.stream().awaitsProgressOf(each));
            }
        }
        if (isIncomplete) {
            upstream.requestProgress();
        }
    }

    /** Notes that the cluster has sent all events of a watch up to the header's revision. */
    private static void recordProgress(SharedWatch watch, ResponseHeader header) {
        watch.advance(header.getRevision() + 1, header.getRevision());
        for (ClientWatch receiver : watch.receivers()) {
            receiver.advanceTo(header.getRevision() + 1);
            receiver.stream().onWatchProgress(receiver, header);
        }
    }

    /**
     * Removes a watch that the cluster has rejected or cancelled, and passes the reason on to the
     * clients.
     */
    private void onCancelled(SharedWatch watch, WatchResponse response) {
        WatchUpstream upstream = watch.upstream();
        leaveGroup(watch);
        if (response.getCompactRevision() == 0) {
            upstream.forget(watch);
        } else {
            // The member keeps a compacted watch until it is cancelled, and would not respond to
            // progress requests meanwhile.
            upstream.cancelWatch(watch);
        }
        // A shared watch with n receivers has saved n - 1 watches at the cluster. Subtract those.
        metrics.coalescedWatches().add(1 - watch.receivers().size());
        for (ClientWatch receiver : watch.receivers()) {
            ClientStream stream = receiver.stream();
            receiver.setSource(null);
            stream.remove(receiver);
            // As from a member: a refused watch has no id, and the first response says "created".
            boolean isRefused = !receiver.isAnnounced() && response.getWatchId() == NO_ID;
            stream.send(
                    response.toBuilder()
                            .setCreated(!receiver.isAnnounced())
                            .setWatchId(isRefused ? NO_ID : receiver.id())
                            .build());
            if (!receiver.isAnnounced()) {
                stream.creationEnded();
            }
        }
        watch.receivers().clear();
        endIfEmpty(upstream);
    }

    @Override
    public void onClose(WatchUpstream upstream, Status status) {
        // gRPC may call this while a stream is being created, when the maps must not change.
        scheduler.schedule(/* delayNanos= */ 0, () -> onBroken(upstream, status));
    }

    private synchronized void onBroken(WatchUpstream upstream, Status status) {
        upstreams.remove(upstream.caller(), upstream);
        List<SharedWatch> remaining = upstream.end();
        if (remaining.isEmpty()) {
            return;
        }
        boolean canRetry = canRetry(status);
        long pause =
                failures == 0 ? 0 : RETRY_PAUSE_NANOS << Math.min(failures, PAUSE_DOUBLINGS_MAX);
        failures++;
        for (SharedWatch watch : remaining) {
            leaveGroup(watch);
            metrics.coalescedWatches().add(1 - watch.receivers().size());
            for (ClientWatch receiver : watch.receivers()) {
                receiver.setSource(null);
                ClientStream stream = receiver.stream();
                // The cluster has rejected only the identity that opened the stream. Clients with
                // other identities just shared the stream, so they may retry.
                if (canRetry || !stream.caller().equals(upstream.caller())) {
                    scheduler.schedule(pause, () -> resume(receiver));
                } else {
                    scheduler.schedule(/* delayNanos= */ 0, () -> end(stream, status));
                }
            }
        }
    }

    /**
     * Whether to continue on another stream. If the member has no leader, clients that require one
     * get that error, as they would without the proxy.
     */
    private static boolean canRetry(Status status) {
        return (status.getCode() == Status.Code.UNAVAILABLE
                        || status.getCode() == Status.Code.INTERNAL)
                && EtcdError.of(status.getDescription()) != EtcdError.NO_LEADER;
    }

    private synchronized void resume(ClientWatch watch) {
        ClientStream stream = watch.stream();
        if (!stream.isEnded() && stream.watches().get(watch.id()) == watch) {
            startSeparateWatch(watch, upstream(stream.caller()));
        }
    }
}
