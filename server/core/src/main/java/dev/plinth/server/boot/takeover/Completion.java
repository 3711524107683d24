package dev.plinth.server.boot.takeover;

import dev.plinth.server.tls.HandshakeCounts;
import dev.plinth.text.GoDuration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether the new process of a take-over serves what the old one did. Until then, the old
 * process stays, so that it can return. One thread asks it again and again.
 */
final class Completion {
    /** How long a member without a quorum gets to fail for another reason. */
    private static final long WITHOUT_QUORUM_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** How long a member that has a leader may take to catch up. */
    private static final long CATCH_UP_NANOS = TimeUnit.SECONDS.toNanos(30);

    /** etcd's clients connect again at once. */
    private static final long RECONNECT_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** After a failed handshake, gRPC's clients try again in about a second. */
    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(3);

    /** How long a keyspace may report a trouble that its start then overcomes. */
    private static final long TROUBLE_NANOS = TimeUnit.SECONDS.toNanos(2);

    /**
     * How long after the switch keyspaces are still awaited. The old process kills one that takes a
     * minute.
     */
    private static final long KEYSPACES_NANOS = TimeUnit.SECONDS.toNanos(20);

    /** The answer to one question. */
    sealed interface Verdict {
        record Wait() implements Verdict {}

        record Complete() implements Verdict {}

        record Failed(String reason) implements Verdict {}
    }

    private static final Verdict WAIT = new Verdict.Wait();
    private static final Verdict COMPLETE = new Verdict.Complete();

    private final Served old;
    private final long electionNanos;
    private final long switchedAt;
    private final long startedAt;
    private @Nullable Long servingSince;
    private @Nullable Long tlsFailureSince;
    private @Nullable Long troubleSince;

    /**
     * All times are monotonic nanoseconds.
     *
     * @param electionNanos how long the member may be without a leader
     * @param switchedAt when the old process was told to stop
     * @param startedAt when the new member has started
     */
    Completion(Served old, long electionNanos, long switchedAt, long startedAt) {
        this.old = old;
        this.electionNanos = electionNanos;
        this.switchedAt = switchedAt;
        this.startedAt = startedAt;
    }

    Verdict judge(ServingState state, long now) {
        if (!state.isServing()) {
            return judgeStart(state.hasLeader(), now - startedAt);
        }
        if (servingSince == null) {
            servingSince = now;
        }
        if (old.hasTlsClients() && state.tlsClients().accepted() == 0) {
            if (now - servingSince < RECONNECT_NANOS) {
                return WAIT;
            }
            HandshakeCounts.Failure failure = state.tlsClients().lastFailure();
            if (failure != null) {
                return judgeTlsFailure(failure, now);
            }
        }
        Set<String> excused = old.troubledKeyspaces();
        return excused == null ? COMPLETE : judgeKeyspaces(state, excused, now);
    }

    private Verdict judgeStart(boolean hasLeader, long waitedNanos) {
        if (!old.hasQuorum()) {
            return waitedNanos < WITHOUT_QUORUM_NANOS ? WAIT : COMPLETE;
        }
        long limitNanos = hasLeader ? Math.max(CATCH_UP_NANOS, electionNanos) : electionNanos;
        return waitedNanos < limitNanos
                ? WAIT
                : new Verdict.Failed(
                        "the old process had a quorum, but this one "
                                + (hasLeader ? "does not serve" : "has no leader")
                                + " after "
                                + GoDuration.format(limitNanos));
    }

    /**
     * If the client does not try again after a tentative failure, the take-over fails, because
     * nothing shows that any client can connect.
     */
    private Verdict judgeTlsFailure(HandshakeCounts.Failure failure, long now) {
        if (tlsFailureSince == null) {
            tlsFailureSince = now;
        }
        return failure.isTentative() && now - tlsFailureSince < RETRY_NANOS
                ? WAIT
                : new Verdict.Failed(
                        "the TLS handshake of every client fails ("
                                + failure.reason()
                                + "); check the flags for client TLS. To shut these clients out,"
                                + " restart the member instead");
    }

    private Verdict judgeKeyspaces(ServingState state, Set<String> excused, long now) {
        for (Map.Entry<String, String> trouble : state.keyspaces().troubles().entrySet()) {
            if (!excused.contains(trouble.getKey())) {
                if (troubleSince == null) {
                    troubleSince = now;
                }
                return now - troubleSince < TROUBLE_NANOS
                        ? WAIT
                        : new Verdict.Failed(
                                "the keyspace %s does not serve: %s"
                                        .formatted(trouble.getKey(), trouble.getValue()));
            }
        }
        troubleSince = null;
        return state.keyspaces().areStarting() && now - switchedAt < KEYSPACES_NANOS
                ? WAIT
                : COMPLETE;
    }
}
