package dev.plinth.server.sim.availability;

import dev.plinth.server.error.EtcdError;
import dev.plinth.server.sim.Operation;
import dev.plinth.server.sim.SimulationOptions;
import org.jspecify.annotations.Nullable;

/**
 * A call in a {@link TwinRun}, with all its attempts. Like etcd's Go client with one endpoint, the
 * caller repeats a call that is sent away. It also repeats a failed renewal, as the member that
 * forwards it does. Times count from the start of the calls.
 */
final class TwinCall {
    static final long REPEAT_NANOS = 25 * SimulationOptions.MILLI;
    private static final int ATTEMPTS_MAX = 100;

    enum Kind {
        READ,
        WRITE,
        LARGE_WRITE,
        RENEWAL,
        RENEWAL_OF_UNKNOWN_LEASE;

        boolean isWrite() {
            return this == WRITE || this == LARGE_WRITE;
        }

        boolean isRenewal() {
            return this == RENEWAL || this == RENEWAL_OF_UNKNOWN_LEASE;
        }
    }

    private final long at;
    private final int member;
    private final Kind kind;
    private final boolean waitsForOwnDisk;
    private @Nullable Operation lastAttempt;
    private long lastAttemptAt;
    private int attempts;
    private @Nullable EtcdError failure;
    private long sentAwayNanos = Operation.NEVER;

    TwinCall(long at, int member, Kind kind, boolean waitsForOwnDisk) {
        this.at = at;
        this.member = member;
        this.kind = kind;
        this.waitsForOwnDisk = waitsForOwnDisk;
    }

    long at() {
        return at;
    }

    int member() {
        return member;
    }

    Kind kind() {
        return kind;
    }

    /**
     * Whether the member had a hung disk at the first attempt, and had applied less than the first
     * leader.
     */
    boolean waitsForOwnDisk() {
        return waitsForOwnDisk;
    }

    void attempted(Operation operation, long now) {
        lastAttempt = operation;
        lastAttemptAt = now;
        attempts++;
        failure = null;
    }

    /** Returns whether the caller makes another attempt. */
    boolean failed(EtcdError error, long now) {
        failure = error;
        boolean isSentAway = error == EtcdError.SENT_AWAY;
        if (isSentAway) {
            sentAwayNanos = Math.min(sentAwayNanos, now - at);
        }
        return (isSentAway || kind.isRenewal()) && attempts < ATTEMPTS_MAX;
    }

    boolean isOneTooMany() {
        return failure == EtcdError.TOO_MANY_REQUESTS;
    }

    boolean hasTimedOut() {
        return failure == EtcdError.TIMEOUT || failure == EtcdError.TIMEOUT_LEADER_FAILURE;
    }

    boolean isServed() {
        return nanos() != Operation.NEVER;
    }

    /** How long all attempts took; {@link Operation#NEVER} if none was served. */
    long nanos() {
        return lastAttempt != null && lastAttempt.isAnswered()
                ? lastAttemptAt - at + lastAttempt.nanos()
                : Operation.NEVER;
    }

    /** How long it took until the call was served, or sent away for the first time. */
    long firstResponseNanos() {
        return Math.min(sentAwayNanos, nanos());
    }

    @Override
    public String toString() {
        String unserved = failure == null ? "gets no response" : "fails with " + failure;
        return "the %s at member %d at %.3f %s%s"
                .formatted(
                        kind,
                        member,
                        at / 1e9,
                        isServed() ? "takes %.3f s".formatted(nanos() / 1e9) : unserved,
                        attempts > 1 ? " in " + attempts + " attempts" : "");
    }
}
