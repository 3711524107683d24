package dev.plinth.server.replication.peer.endpoints;

import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.replication.peer.http.PeerDialer;
import dev.plinth.server.replication.peer.http.PeerHttp;
import dev.plinth.server.replication.peer.http.PeerUrl;
import dev.plinth.server.replication.reconfiguration.ClusterOperations;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberJson;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.walio.io.Clock;
import io.netty.buffer.Unpooled;
import io.netty.handler.codec.http.HttpHeaderNames;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Asks the leader over the network to promote a learner, and returns the members as they are after
 * that. Tries each of the leader's URLs until the request timeout. Some refusals are final, for
 * example that the learner is not ready. After other failures, it tries again.
 */
public final class ForwardedPromotions implements ClusterOperations.LeaderPromotions {
    private static final long RETRY_PAUSE_NANOS = 50_000_000L;
    private static final int RESPONSE_BYTES_MAX = 1 << 20;

    private final LocalMember member;
    private final PeerDialer dialer;
    private final PeerHttp http;
    private final long timeoutNanos;
    private final Clock clock;

    /**
     * @param member knows the leader and its URLs
     * @param clock monotonic time
     */
    public ForwardedPromotions(
            LocalMember member, PeerDialer dialer, long timeoutNanos, Clock clock) {
        this.member = member;
        this.dialer = dialer;
        this.http = new PeerHttp(dialer);
        this.timeoutNanos = timeoutNanos;
        this.clock = clock;
    }

    @Override
    public CompletionStage<List<ClusterMember>> promote(long id, String token) {
        Call call = new Call(id, token);
        call.attempt();
        return call.result;
    }

    /** One promotion with all its attempts. */
    private final class Call {
        private final String path;
        private final String token;
        private final long deadlineNanos = clock.monotonicNanos() + timeoutNanos;
        private final CompletableFuture<List<ClusterMember>> result = new CompletableFuture<>();
        private int attempts;

        Call(long id, String token) {
            this.path = PromotionEndpoint.PREFIX + Long.toUnsignedString(id);
            this.token = token;
        }

        void attempt() {
            List<String> urls = leaderUrls();
            if (urls.isEmpty()) {
                retryOrTimeOut();
                return;
            }
            long remainingNanos = Math.max(1, deadlineNanos - clock.monotonicNanos());
            var _ =
                    http.post(
                                    PeerUrl.of(urls.get(attempts++ % urls.size())),
                                    path,
                                    Unpooled.EMPTY_BUFFER,
                                    headers -> {
                                        if (!token.isEmpty()) {
                                            headers.set(HttpHeaderNames.AUTHORIZATION, token);
                                        }
                                    },
                                    remainingNanos,
                                    RESPONSE_BYTES_MAX)
                            .whenComplete((response, _) -> handleResponse(response));
        }

        private List<String> leaderUrls() {
            long leader = member.leaderId();
            return member.members().stream()
                    .filter(known -> known.id() == leader)
                    .findAny()
                    .map(ClusterMember::peerUrls)
                    .orElse(List.of());
        }

        /** Completes the call or tries again. The response is null if the request has failed. */
        private void handleResponse(PeerHttp.@Nullable Response response) {
            if (response == null) {
                retryOrTimeOut();
                return;
            }
            switch (response.status()) {
                case 200 -> completeWithMembers(response.text());
                case 404 -> fail(EtcdError.MEMBER_NOT_FOUND);
                case 408 -> fail(EtcdError.TIMEOUT);
                case 412 ->
                        fail(
                                response.text().contains(PromotionEndpoint.NOT_READY)
                                        ? EtcdError.LEARNER_NOT_READY
                                        : EtcdError.MEMBER_NOT_LEARNER);
                default -> retryOrTimeOut();
            }
        }

        private void completeWithMembers(String text) {
            try {
                result.complete(MemberJson.readList(text));
            } catch (IllegalArgumentException e) {
                retryOrTimeOut();
            }
        }

        private void fail(EtcdError reason) {
            result.completeExceptionally(RefusedException.of(reason));
        }

        private void retryOrTimeOut() {
            if (deadlineNanos - clock.monotonicNanos() <= RETRY_PAUSE_NANOS) {
                fail(EtcdError.TIMEOUT);
                return;
            }
            var _ =
                    dialer.nextLoop()
                            .schedule(this::attempt, RETRY_PAUSE_NANOS, TimeUnit.NANOSECONDS);
        }
    }
}
