package dev.plinth.server.api;

import dev.plinth.server.member.Barrier;
import dev.plinth.server.member.LocalMember;
import dev.plinth.server.member.RefusedException;
import java.util.concurrent.CompletableFuture;

/**
 * Lets a leader catch up with followers that have learned of a commit before it. This is for the
 * status, hashes and snapshots. They promise nothing, but people ask the leader for them because
 * etcd's is never behind. They must also work while nothing can be committed, so the wait is short
 * and never fails.
 */
final class EarlyCommits {
    private static final long WAIT_NANOS = 500_000_000L;

    private EarlyCommits() {}

    /** Completes at once, or later on the apply loop or the raft loop. */
    static CompletableFuture<Void> caughtUp(LocalMember member) {
        CompletableFuture<Void> done = new CompletableFuture<>();
        long visible = member.visibleIndex();
        if (visible <= member.committedIndex()) {
            done.complete(null);
            return done;
        }
        member.awaitApplied(
                visible,
                WAIT_NANOS,
                new Barrier() {
                    @Override
                    public void passed() {
                        done.complete(null);
                    }

                    @Override
                    public void failed(RefusedException reason) {
                        done.complete(null);
                    }
                });
        return done;
    }
}
