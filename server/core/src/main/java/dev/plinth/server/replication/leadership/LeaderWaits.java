package dev.plinth.server.replication.leadership;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;

/** Keeps track of the callers that wait until a certain member is the leader. Any thread. */
public final class LeaderWaits {
    private record Wait(long memberId, CompletableFuture<Void> done) {}

    private final List<Wait> waits = new CopyOnWriteArrayList<>();

    /** Completes when the member is the leader. A caller that gives up may complete it earlier. */
    public CompletableFuture<Void> register(long memberId) {
        Wait wait = new Wait(memberId, new CompletableFuture<>());
        waits.add(wait);
        var _ = wait.done().whenComplete((_, _) -> waits.remove(wait));
        return wait.done();
    }

    /** Completes the waits for the current leader. Pass 0 if there is no leader. */
    public void completeWaitsFor(long leaderId) {
        for (Wait wait : waits) {
            if (wait.memberId() == leaderId) {
                wait.done().complete(null);
            }
        }
    }

    public void failAll(Exception reason) {
        waits.forEach(wait -> wait.done().completeExceptionally(reason));
    }
}
