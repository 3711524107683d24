package dev.plinth.proxy;

import static java.util.Objects.requireNonNull;

import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchGrpc;
import dev.plinth.api.etcdserverpb.WatchRequest;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.proxy.memory.UnreadEvents;
import dev.plinth.proxy.memory.WatchCharge;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.Channel;
import io.grpc.Status;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.util.ArrayList;
import java.util.Collection;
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
 * <p>Watches whose events get no memory leave their stream, wait for memory, and resume on a new
 * one. If one revision can never fit, they are cancelled.
 *
 * <p>The lock of this object guards all state, including that of the classes which it uses.
 */
final class WatchProxy extends WatchGrpc.WatchImplBase implements WatchUpstream.Owner {
    /** A client is too slow if more bytes than this wait for it. */
    private static final int WAITING_BYTES_MAX = 4 << 20;

    /** The base of the pause before watches resume. It doubles with each broken stream. */
    private static final long RETRY_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(25);

    private static final int PAUSE_DOUBLINGS_MAX = 6;

    /** How long a stream keeps the memory for which it has waited, if no long events come. */
    private static final long GRANT_NANOS = TimeUnit.SECONDS.toNanos(5);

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

    /**
     * Describes events that got no memory.
     *
     * @param bytes what they had taken by then
     * @param revision their first revision; 0 if it is unknown
     */
    private record Shortage(long bytes, long revision) {}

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
        client.setOnCancelHandler(() -> onClosed(stream));
        client.setOnCloseHandler(() -> onClosed(stream));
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

    private synchronized void onClosed(ClientStream stream) {
        end(stream, Status.CANCELLED);
        stream.onClosed();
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
        return upstreams.computeIfAbsent(caller, _ -> newUpstream(caller, /* isPaced= */ false));
    }

    private WatchUpstream newUpstream(ClientIdentity caller, boolean isPaced) {
        WatchCharge charge = new WatchCharge(memory, /* mayOvercommit= */ !isPaced);
        return new WatchUpstream(cluster, caller, isPaced, namespace, charge, this);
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
        chargeHeldBackEvents(upstream);
        if (upstream.isPaced()) {
            for (SharedWatch watch : upstream.watches()) {
                List.copyOf(watch.receivers()).forEach(receiver -> pace(upstream, receiver));
            }
        }
    }

    /** If the events of an incomplete revision do not fit, only their watch leaves the stream. */
    private void chargeHeldBackEvents(WatchUpstream upstream) {
        HeldBackEvents heldBack = upstream.heldBack();
        if (!upstream.charge().tryKeep(heldBack.heapBytes())) {
            Shortage shortage = new Shortage(heldBack.heapBytes(), heldBack.revision());
            SharedWatch watch = requireNonNull(upstream.watch(heldBack.watchId()));
            List.copyOf(watch.receivers()).forEach(receiver -> awaitMemory(receiver, shortage));
            var _ = upstream.charge().tryKeep(/* bytes= */ 0);
        }
    }

    /** Reads the next message of a paced stream as soon as its client accepts more. */
    private void pace(WatchUpstream upstream, ClientWatch receiver) {
        ClientStream stream = receiver.stream();
        if (upstream.awaitsRevision() || stream.isReady()) {
            upstream.readNext();
        } else if (upstream.charge().tryPause()) {
            stream.whenReady(upstream::readNext);
        } else {
            // There is no memory for what the member would send meanwhile.
            detach(receiver);
            stream.whenReady(() -> {
                if (isOpen(receiver)) {
                    WatchUpstream own = newUpstream(stream.caller(), /* isPaced= */ true);
                    own.awaitRevision();
                    startSeparateWatch(receiver, own);
                }
            });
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
        WatchResponse whole =
                response.getEventsCount() == 0
                        ? response
                        : watch.upstream().wholeRevisions(response);
        if (whole == null) {
            return;
        }
        metrics.coalescedEvents().add(watch.receivers().size() - 1);
        if (whole.getEventsCount() == 0) {
            long revision = whole.getHeader().getRevision();
            watch.advance(revision + 1, revision);
            watch.receivers().forEach(receiver -> receiver.deliverProgress(whole));
        } else {
            deliver(watch, whole);
        }
        if (!watch.receivers().isEmpty()) {
            mergeIntoOlder(watch);
        }
    }

    private void deliver(SharedWatch watch, WatchResponse response) {
        WatchUpstream upstream = watch.upstream();
        long next = response.getEvents(response.getEventsCount() - 1).getKv().getModRevision() + 1;
        watch.advance(next, response.getHeader().getRevision());
        int bytes = response.getSerializedSize();
        if (upstream.isPaced() || bytes > UnreadEvents.SHORT_BYTES_MAX) {
            upstream.charge().endGrant();
        }
        List<ClientWatch> receivers = List.copyOf(watch.receivers());
        for (ClientWatch receiver : receivers) {
            ClientStream stream = receiver.stream();
            if (!upstream.isPaced() && !stream.isReady()) {
                // The client is too slow, so it gets a stream of its own.
                detach(receiver);
                startSeparateWatch(receiver, newUpstream(stream.caller(), /* isPaced= */ true));
            } else if (stream.tryCharge(
                    bytes, receiver == receivers.getLast() ? upstream.charge() : null)) {
                receiver.deliver(response, next);
                stream.releaseWhatIsRead();
            } else {
                long first = response.getEvents(0).getKv().getModRevision();
                awaitMemory(receiver, new Shortage(bytes, first));
            }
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
            var _ = upstream.forget(watch);
        } else {
            // The member keeps a compacted watch until it is cancelled, and would not respond to
            // progress requests meanwhile.
            upstream.cancelWatch(watch);
        }
        // A shared watch with n receivers has saved n - 1 watches at the cluster. Subtract those.
        metrics.coalescedWatches().add(1 - watch.receivers().size());
        for (ClientWatch receiver : watch.receivers()) {
            receiver.setSource(null);
            sendCancellation(receiver, response);
        }
        watch.receivers().clear();
        endIfEmpty(upstream);
    }

    /** Removes a client watch that has no source, and tells its client why. */
    private static void sendCancellation(ClientWatch watch, WatchResponse response) {
        ClientStream stream = watch.stream();
        stream.remove(watch);
        // As from a member: a refused watch has no id, and the first response says "created".
        boolean isRefused = !watch.isAnnounced() && response.getWatchId() == NO_ID;
        stream.send(
                response.toBuilder()
                        .setCreated(!watch.isAnnounced())
                        .setWatchId(isRefused ? NO_ID : watch.id())
                        .build());
        if (!watch.isAnnounced()) {
            stream.creationEnded();
        }
    }

    @Override
    public void onClose(WatchUpstream upstream, Status status) {
        // gRPC may call this while a stream is being created, when the maps must not change.
        scheduler.schedule(/* delayNanos= */ 0, () -> onBroken(upstream, status));
    }

    private synchronized void onBroken(WatchUpstream upstream, Status status) {
        upstreams.remove(upstream.caller(), upstream);
        Shortage shortage = new Shortage(upstream.refusedBytes(), upstream.heldBack().revision());
        List<SharedWatch> remaining = upstream.end();
        if (remaining.isEmpty()) {
            return;
        }
        List<ClientWatch> receivers = new ArrayList<>();
        for (SharedWatch watch : remaining) {
            leaveGroup(watch);
            metrics.coalescedWatches().add(1 - watch.receivers().size());
            receivers.addAll(watch.receivers());
        }
        receivers.forEach(receiver -> receiver.setSource(null));
        if (shortage.bytes() == 0) {
            retryOrEnd(receivers, upstream.caller(), status);
        } else if (remaining.size() > 1 && shortage.bytes() > memory.callBytesMax()) {
            // A message that is not decoded does not say whose it is. Halving finds its watch.
            int half = receivers.size() / 2;
            resumeOnNewStreams(receivers.subList(0, half));
            resumeOnNewStreams(receivers.subList(half, receivers.size()));
        } else {
            byCaller(receivers)
                    .forEach(watches -> awaitMemory(watches, upstream.isPaced(), shortage));
        }
    }

    private void retryOrEnd(List<ClientWatch> receivers, ClientIdentity opener, Status status) {
        boolean canRetry = canRetry(status);
        long pause =
                failures == 0 ? 0 : RETRY_PAUSE_NANOS << Math.min(failures, PAUSE_DOUBLINGS_MAX);
        failures++;
        for (ClientWatch receiver : receivers) {
            ClientStream stream = receiver.stream();
            // The cluster has rejected only the identity that opened the stream. Clients with other
            // identities just shared the stream, so they may retry.
            if (canRetry || !stream.caller().equals(opener)) {
                scheduler.schedule(pause, () -> resume(receiver));
            } else {
                scheduler.schedule(/* delayNanos= */ 0, () -> end(stream, status));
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
        if (isOpen(watch)) {
            startSeparateWatch(watch, upstream(watch.stream().caller()));
        }
    }

    private static boolean isOpen(ClientWatch watch) {
        return !watch.stream().isEnded() && watch.stream().watches().get(watch.id()) == watch;
    }

    // ---------------------------------------------------------------- lack of memory

    private static Collection<List<ClientWatch>> byCaller(List<ClientWatch> watches) {
        return watches.stream()
                .collect(Collectors.groupingBy(watch -> watch.stream().caller()))
                .values();
    }

    private void resumeOnNewStreams(List<ClientWatch> watches) {
        for (List<ClientWatch> group : byCaller(watches)) {
            WatchUpstream upstream =
                    newUpstream(group.getFirst().stream().caller(), /* isPaced= */ false);
            group.forEach(watch -> startSeparateWatch(watch, upstream));
        }
    }

    private void awaitMemory(ClientWatch watch, Shortage shortage) {
        detach(watch);
        awaitMemory(List.of(watch), /* isPaced= */ true, shortage);
    }

    /** Resumes watches of one identity on a new stream, as soon as that has its memory. */
    private void awaitMemory(List<ClientWatch> watches, boolean isPaced, Shortage shortage) {
        WatchCharge charge = new WatchCharge(memory, /* mayOvercommit= */ !isPaced);
        charge.awaitGrant(
                shortage.bytes(),
                () -> scheduler.schedule(0, () -> onGranted(watches, isPaced, charge)),
                reason -> scheduler.schedule(0, () -> onRefused(watches, shortage, reason)));
    }

    private synchronized void onGranted(
            List<ClientWatch> watches, boolean isPaced, WatchCharge charge) {
        List<ClientWatch> open = watches.stream().filter(WatchProxy::isOpen).toList();
        if (open.isEmpty()) {
            charge.close();
            return;
        }
        ClientIdentity caller = open.getFirst().stream().caller();
        WatchUpstream upstream =
                new WatchUpstream(cluster, caller, isPaced, namespace, charge, this);
        upstream.awaitRevision();
        open.forEach(watch -> startSeparateWatch(watch, upstream));
        endGrantLater(charge);
    }

    private void endGrantLater(WatchCharge charge) {
        scheduler.schedule(
                GRANT_NANOS,
                () -> {
                    if (!charge.tryEndGrant()) {
                        endGrantLater(charge);
                    }
                });
    }

    /**
     * Cancels watches as compacted, as a member does. After any other cancellation, clients would
     * watch from the same revision again.
     */
    private synchronized void onRefused(
            List<ClientWatch> watches, Shortage shortage, RefusedException reason) {
        for (ClientWatch watch : watches) {
            if (isOpen(watch)) {
                long lost = Math.max(shortage.revision(), watch.nextRevision());
                sendCancellation(
                        watch,
                        WatchResponse.newBuilder()
                                .setHeader(latestHeader)
                                .setCanceled(true)
                                .setCompactRevision(lost + 1)
                                .setCancelReason(ErrorMapping.goClientText(reason))
                                .build());
            }
        }
    }
}
