package dev.plinth.server.boot;

import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.config.FeatureGates.Gate;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.handshake.HandshakeErrors;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.hashes.CorruptionChecks;
import dev.plinth.server.replication.hashes.MemberHash;
import dev.plinth.server.replication.peer.endpoints.RemoteCluster;
import dev.plinth.server.replication.peer.http.PeerHttp;
import dev.plinth.server.replication.peer.http.PeerUrl;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.cluster.Quorum;
import dev.plinth.server.state.storage.StoredMember;
import dev.plinth.server.threads.ThreadScheduling;
import dev.plinth.server.tls.PeerSecurity;
import java.net.ConnectException;
import java.net.NoRouteToHostException;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * Contacts the other members with the settings of a member that has not started yet. A mistake in
 * the flags for peer TLS shows only then.
 */
final class PeerChecks implements AutoCloseable {
    private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(3);
    private static final int RESPONSE_BYTES_MAX = 64 << 10;

    /**
     * The result of one attempt to reach a member.
     *
     * @param error null if it has responded
     * @param isListening whether something has accepted the connection, and did not just hang
     */
    private record Contact(@Nullable String error, boolean isListening) {}

    private final ServerConfig config;
    private final StoredMember stored;
    private final SocketLoops loops;
    private final PeerHttp http;
    private final Log log;
    private final Map<ClusterMember, Contact> contacts = new LinkedHashMap<>();

    /** Contacts all other members at once, and warns of each that does not respond. */
    PeerChecks(ServerConfig config, PeerSecurity security, StoredMember stored, Log log) {
        this.config = config;
        this.stored = stored;
        this.log = log;
        this.loops =
                SocketLoops.open(
                        /* loops= */ 1, /* sharesPorts= */ false, ThreadScheduling::withShortSlice);
        this.http = new PeerHttp(PeerPort.newDialer(config, loops, security, Log.silent()));
        Map<ClusterMember, CompletableFuture<Contact>> pending = new LinkedHashMap<>();
        stored.others().forEach(other -> pending.put(other, contact(other)));
        pending.forEach((other, result) -> contacts.put(other, result.join()));
        contacts.forEach((other, contact) -> {
            if (contact.error() != null) {
                log.warn(
                        "cannot talk to another member with these settings",
                        "remote-peer-id",
                        MemberIds.text(other.id()),
                        "error",
                        contact.error());
            }
        });
    }

    private CompletableFuture<Contact> contact(ClusterMember other) {
        CompletableFuture<Contact> best =
                CompletableFuture.completedFuture(new Contact("it has no URL", false));
        for (String url : other.peerUrls()) {
            // The second attempt gets the other TLS engine, if the first has refused a certificate.
            CompletableFuture<Contact> next =
                    contact(url)
                            .thenCompose(first ->
                                    first.error() != null && first.isListening()
                                            ? contact(url)
                                            : CompletableFuture.completedFuture(first));
            best =
                    best.thenCombine(
                            next,
                            (one, two) -> two.error() == null || !one.isListening() ? two : one);
        }
        return best;
    }

    private CompletableFuture<Contact> contact(String url) {
        try {
            return http.get(PeerUrl.of(url), "/version", _ -> {}, TIMEOUT_NANOS, RESPONSE_BYTES_MAX)
                    .orTimeout(TIMEOUT_NANOS, TimeUnit.NANOSECONDS)
                    .handle((_, failure) ->
                            failure == null
                                    ? new Contact(/* error= */ null, /* isListening= */ true)
                                    : new Contact(
                                            url + ": " + HandshakeErrors.ofConnection(failure),
                                            !isUnreachable(failure)));
        } catch (IllegalArgumentException e) {
            return CompletableFuture.completedFuture(new Contact(e.getMessage(), false));
        }
    }

    private static boolean isUnreachable(@Nullable Throwable failure) {
        return failure != null
                && (failure instanceof ConnectException
                        || failure instanceof NoRouteToHostException
                        || failure instanceof UnknownHostException
                        || failure instanceof TimeoutException
                        || isUnreachable(failure.getCause()));
    }

    /** Sends requests with the member's settings, until this object is closed. */
    PeerHttp http() {
        return http;
    }

    /** How many other voters this member needs for a quorum. */
    static int otherVotersNeeded(StoredMember stored) {
        long voters = stored.members().stream().filter(each -> !each.isLearner()).count();
        long otherVoters = stored.others().stream().filter(each -> !each.isLearner()).count();
        return (int) (Quorum.size((int) voters) - (voters - otherVoters));
    }

    /**
     * Says why the member would have no quorum, if the reason is that voters listen but the
     * connections to them fail. Returns null otherwise.
     */
    @Nullable String whyCutOff() {
        int reached = 0;
        String refusal = null;
        for (Map.Entry<ClusterMember, Contact> each : contacts.entrySet()) {
            Contact contact = each.getValue();
            if (each.getKey().isLearner() || !contact.isListening()) {
                continue;
            }
            if (contact.error() == null) {
                reached++;
            } else {
                refusal = contact.error();
            }
        }
        return refusal == null || reached >= otherVotersNeeded(stored)
                ? null
                : "with these settings, the member cannot talk to a majority of the voters ("
                        + refusal
                        + "); check the flags for peer TLS";
    }

    /**
     * Makes the check of the feature gate {@code InitialCorruptCheck}, with the hash of the process
     * that has the member now.
     */
    void compareHashes() throws StartException {
        if (!config.gates().isOn(Gate.INITIAL_CORRUPT_CHECK) || stored.others().isEmpty()) {
            return;
        }
        long ownId = stored.identity().memberId();
        try {
            MemberHash own = null;
            for (ClusterMember each : stored.members()) {
                own = each.id() == ownId ? hash(each, /* revision= */ 0) : own;
            }
            if (own == null) {
                log.warn(
                        "skipped the initial corruption check",
                        "error",
                        "the running member has not sent its hash");
                return;
            }
            List<MemberHash> hashes = new ArrayList<>(List.of(own));
            for (Map.Entry<ClusterMember, Contact> each : contacts.entrySet()) {
                MemberHash hash =
                        each.getValue().error() == null
                                ? hash(each.getKey(), own.currentRevision())
                                : null;
                if (hash != null) {
                    hashes.add(hash);
                }
            }
            if (!CorruptionChecks.agrees(ownId, stored.members(), hashes)) {
                throw new StartException(
                        MemberIds.text(ownId) + " found data inconsistency with peers");
            }
            log.info("initial corruption checking passed; no corruption");
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new StartException("interrupted during the initial corruption check", e);
        }
    }

    private @Nullable MemberHash hash(ClusterMember member, long revision)
            throws InterruptedException {
        return new RemoteCluster(http)
                .hash(
                        member,
                        stored.identity().clusterId(),
                        revision,
                        config.raft().requestTimeoutNanos());
    }

    @Override
    public void close() {
        loops.close();
    }
}
