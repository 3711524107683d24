package dev.plinth.server.replication.reconfiguration;

import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.consensus.ConsensusMember;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.text.GoDuration;
import dev.plinth.walio.io.Clock;
import java.util.OptionalLong;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * The first step of a shutdown: a leader transfers its leadership, so that the others do not have
 * to wait for an election timeout. Clients are still served meanwhile, because their listeners stop
 * in a later step ({@code ProcessAssembly}). Their proposals wait and go to the new leader.
 *
 * <p>The wait is limited, and the member stops even if the transfer fails.
 */
public final class LeadershipTransferOnStop implements AutoCloseable {
    private final ConsensusMember member;
    private final SuccessorFinder successorFinder;
    private final long timeoutNanos;
    private final Clock clock;
    private final Log log;

    public LeadershipTransferOnStop(
            SuccessorFinder successorFinder, long timeoutNanos, Clock clock, Log log) {
        this.member = successorFinder.member();
        this.successorFinder = successorFinder;
        this.timeoutNanos = timeoutNanos;
        this.clock = clock;
        this.log = log.with("local-member-id", MemberIds.text(member.memberId()));
    }

    @Override
    public void close() {
        String self = MemberIds.text(member.memberId());
        if (member.leaderId() != member.memberId()) {
            log.info(
                    "skipped leadership transfer; local server is not leader",
                    "current-leader-member-id",
                    MemberIds.text(member.leaderId()));
            return;
        }
        if (member.members().stream().filter(each -> !each.isLearner()).count() < 2) {
            log.info(
                    "skipped leadership transfer for single voting member cluster",
                    "current-leader-member-id",
                    self);
            return;
        }
        try {
            OptionalLong successor =
                    successorFinder
                            .choose(/* lastTriedId= */ 0)
                            .get(timeoutNanos, TimeUnit.NANOSECONDS);
            if (successor.isPresent()) {
                handOver(self, successor.getAsLong());
            } else {
                logFailure("no other voter is connected");
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        } catch (ExecutionException | TimeoutException e) {
            logFailure(reason(e));
        }
    }

    private void handOver(String self, long successor)
            throws InterruptedException, ExecutionException, TimeoutException {
        long startNanos = clock.monotonicNanos();
        String target = MemberIds.text(successor);
        log.info(
                "leadership transfer starting",
                "current-leader-member-id",
                self,
                "transferee-member-id",
                target);
        member.transferLeadership(successor)
                .toCompletableFuture()
                .get(timeoutNanos, TimeUnit.NANOSECONDS);
        log.info(
                "leadership transfer finished",
                "old-leader-member-id",
                self,
                "new-leader-member-id",
                target,
                "took",
                GoDuration.format(clock.monotonicNanos() - startNanos));
    }

    private void logFailure(String reason) {
        log.warn("leadership transfer failed", "error", reason);
    }

    private String reason(Exception e) {
        return e instanceof TimeoutException
                ? "not done after " + GoDuration.format(timeoutNanos)
                : String.valueOf(e.getMessage());
    }
}
