package dev.plinth.server.replication.versions;

import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.Versions;
import dev.plinth.walio.io.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * On the leader, asks all members for their version every few seconds, and at the start of each
 * term.
 */
public final class MemberVersionPoller {
    private static final long INTERVAL_NANOS = 4_000_000_000L;

    /** Asks another member. Blocks. */
    public interface VersionClient {
        /** The member's version, such as {@code 3.6.14}; null if it cannot be reached. */
        @Nullable String fetchVersion(ClusterMember other) throws InterruptedException;
    }

    /**
     * The result of one round, in which the leader asks each member once.
     *
     * @param term the term in which this member was the leader
     * @param endedNanos when the round ended, as monotonic time
     * @param releases the known versions, including this member's
     * @param isComplete whether every member has responded
     */
    record Round(long term, long endedNanos, List<String> releases, boolean isComplete) {
        /**
         * The lowest of the members' versions, as {@code major.minor.0}. That is the highest
         * cluster version that all of them support. Returns null if any version is unknown.
         */
        @Nullable String lowestVersion() {
            return isComplete
                    ? releases.stream()
                            .map(Versions::toClusterVersion)
                            .min(Versions::compare)
                            .orElse(null)
                    : null;
        }

        /** Whether every member certainly has the version {@code major.minor.0}. */
        boolean allHaveVersion(String version) {
            return isComplete
                    && releases.stream().map(Versions::toClusterVersion).allMatch(version::equals);
        }
    }

    private final LocalMember member;
    private final VersionClient client;
    private final Executor background;
    private final Clock clock;
    private final Log log;
    private final AtomicBoolean isAsking = new AtomicBoolean();
    private volatile @Nullable Round round;

    /**
     * @param client asks a member
     * @param clock monotonic time
     */
    public MemberVersionPoller(
            LocalMember member, VersionClient client, Executor background, Clock clock, Log log) {
        this.member = member;
        this.client = client;
        this.background = background;
        this.clock = clock;
        this.log = log;
    }

    /**
     * What this leader knows about the members' versions; null before the first round of its term.
     */
    @Nullable Round latestRound() {
        Round known = round;
        boolean isCurrent =
                known != null
                        && known.term() == member.raftTerm()
                        && member.leaderId() == member.memberId();
        return isCurrent ? known : null;
    }

    public void pollIfDue() {
        if (member.leaderId() != member.memberId()) {
            return;
        }
        Round last = latestRound();
        boolean isDue =
                last == null || clock.monotonicNanos() - last.endedNanos() >= INTERVAL_NANOS;
        if (!isDue || !isAsking.compareAndSet(false, true)) {
            return;
        }
        if (member.members().size() == 1) {
            // This is the only member, so askAll() does not block.
            askAll();
        } else {
            background.execute(this::askAll);
        }
    }

    private void askAll() {
        try {
            long term = member.raftTerm();
            List<String> releases = new ArrayList<>();
            boolean isComplete = true;
            for (ClusterMember other : member.members()) {
                String release =
                        other.id() == member.memberId()
                                ? member.versionForLeader()
                                : client.fetchVersion(other);
                if (release == null || !Versions.isRelease(release)) {
                    isComplete = false;
                    log.debug("failed to get version of member", "remote-member-id", other.id());
                } else {
                    releases.add(release);
                }
            }
            round = new Round(term, clock.monotonicNanos(), List.copyOf(releases), isComplete);
        } catch (InterruptedException e) {
            // The member is stopping, and no one needs the response.
            Thread.currentThread().interrupt();
        } finally {
            isAsking.set(false);
        }
    }
}
