package dev.plinth.server.clients.api.maintenance;

import com.google.protobuf.Any;
import com.google.protobuf.BytesValue;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.SimpleHandler;
import dev.plinth.server.clients.call.SingleRequest;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.clients.encoding.RequestDecoder;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.ServedMethod;
import io.grpc.Status;
import io.grpc.health.v1.HealthCheckRequest;
import io.grpc.health.v1.HealthCheckResponse;
import io.grpc.health.v1.HealthCheckResponse.ServingStatus;
import io.grpc.health.v1.HealthGrpc;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Implements gRPC's standard health service. If the feature gate StopGRPCServiceOnDefrag is on, it
 * reports "not serving" during a defragmentation, so that clients switch to another member. It also
 * reports that while a damaged page stops this member's writes, unless the cluster has no other
 * member. Thread-safe.
 */
public final class HealthService {
    /** The calls that watch the status. */
    private final Set<Call> watches = new HashSet<>();

    /** "Serving" from the start, because the port only opens when the member is ready. */
    private ServingStatus status = ServingStatus.SERVING;

    private final boolean stopsOnDefrag;

    private int runningDefrags;

    private boolean isDamaged;

    public HealthService(boolean stopsOnDefrag) {
        this.stopsOnDefrag = stopsOnDefrag;
    }

    /**
     * Returns the methods of the health service. It knows only the empty name, which stands for the
     * whole server.
     */
    public List<ServedMethod> methods(MemoryBudget memory, Log log) {
        var check = HealthGrpc.getCheckMethod();
        var decoder = RequestDecoder.of(check);
        // grpc-java has no descriptor for the method List, so derive one from that of Check.
        var list = check.toBuilder().setFullMethodName(HealthGrpc.SERVICE_NAME + "/List").build();
        return List.of(
                new ServedMethod(
                        check,
                        new SimpleHandler<>(
                                memory, log, /* executor= */ null, decoder, this::check)),
                new ServedMethod(
                        HealthGrpc.getWatchMethod(),
                        new SimpleHandler<>(
                                memory, log, /* executor= */ null, decoder, this::watch)),
                new ServedMethod(
                        list,
                        new SimpleHandler<>(
                                memory,
                                log,
                                /* executor= */ null,
                                decoder,
                                (_, received) ->
                                        received.call()
                                                .respond(EncodedResponse.of(listResponse())))));
    }

    private static HealthCheckResponse response(ServingStatus status) {
        return HealthCheckResponse.newBuilder().setStatus(status).build();
    }

    private synchronized void check(HealthCheckRequest request, SingleRequest received) {
        if (request.getService().isEmpty()) {
            received.call().respond(EncodedResponse.of(response(status)));
        } else {
            received.fail(
                    Status.NOT_FOUND.withDescription("unknown service " + request.getService()));
        }
    }

    private synchronized void watch(HealthCheckRequest request, SingleRequest received) {
        boolean isKnown = request.getService().isEmpty();
        received.call()
                .sendMessage(
                        EncodedResponse.of(
                                response(isKnown ? status : ServingStatus.SERVICE_UNKNOWN)));
        if (isKnown) {
            watches.add(received.call());
            received.permit().whenClosed(() -> forget(received.call()));
        }
    }

    private synchronized void forget(Call watch) {
        watches.remove(watch);
    }

    /**
     * Builds a message with the encoding of a {@code HealthListResponse}, which grpc-java lacks.
     * That response is a map, which has one entry here: the empty name with the status. An {@link
     * Any} has the same encoding as that entry, and a {@link BytesValue} around it has the same as
     * the whole response.
     */
    private synchronized BytesValue listResponse() {
        return BytesValue.of(
                Any.newBuilder().setValue(response(status).toByteString()).build().toByteString());
    }

    synchronized void defragBegun() {
        runningDefrags++;
        updateStatus();
    }

    synchronized void defragEnded() {
        runningDefrags--;
        updateStatus();
    }

    /**
     * Checks whether the member is damaged, and updates the status. Call this from time to time.
     */
    public synchronized void checkDamage(LocalMember member) {
        isDamaged = member.damage() != null && member.members().size() > 1;
        updateStatus();
    }

    /** Works out the status, and sends it to the watching calls if it has changed. */
    private void updateStatus() {
        boolean isStopped = isDamaged || (stopsOnDefrag && runningDefrags > 0);
        ServingStatus now = isStopped ? ServingStatus.NOT_SERVING : ServingStatus.SERVING;
        if (now != status) {
            status = now;
            watches.forEach(watch -> watch.sendMessage(EncodedResponse.of(response(now))));
        }
    }
}
