package dev.plinth.keyspaces.controller;

import dev.plinth.keyspaces.catalog.AccessPolicy;
import dev.plinth.keyspaces.catalog.CatalogChange;
import java.util.List;
import java.util.Set;

/**
 * Proposes that the cluster refuse older members (etcd, and Plinth up to 0.4.0), once the last of
 * them is gone. Refusing them earlier would cut off a member that serves clients.
 *
 * <p>The proposal has two conditions: the cluster routes clients to stores by client names or TLS
 * server names, and a survey shows that every member follows the {@link AccessPolicy}. Only the
 * controller's turns may use this class.
 */
final class UpgradeMonitor {
    private final ControllerContext context;
    private final Backoff backoff = new Backoff();
    private boolean isAttemptRunning;
    private boolean isPaused;
    private long pauseCount;

    UpgradeMonitor(ControllerContext context) {
        this.context = context;
    }

    void runTurn(Set<ControllerEvents.Kind> events) {
        if (events.contains(ControllerEvents.Kind.MEMBERS)) {
            // The last older member may just have been upgraded or removed.
            isPaused = false;
            backoff.reset();
        }
        if (!isDue()) {
            context.state().setOlderMembers(List.of());
        } else if (!isAttemptRunning && !isPaused) {
            isAttemptRunning = true;
            context.tasks()
                    .onCompletion(
                            CatalogSurvey.collect(
                                    context.main(), context.host().peers(), /* clusterId= */ 0),
                            this::handleSurvey,
                            _ -> pause());
        }
    }

    /**
     * Whether the catalog is up to date, and says that older members are to be refused after the
     * upgrade.
     */
    private boolean isDue() {
        return context.catalogSync().isCurrent() && context.store().awaitsUpgrade();
    }

    private void handleSurvey(CatalogSurvey survey) {
        List<String> older = survey.describeOlderOrSilentMembers(context.main());
        context.state().setOlderMembers(older);
        if (!isDue()) {
            isAttemptRunning = false;
        } else if (older.isEmpty()) {
            context.tasks()
                    .onCompletion(
                            context.state().propose(CatalogChange.Decide.REFUSE_OLDER_MEMBERS),
                            _ -> {
                                isAttemptRunning = false;
                                backoff.reset();
                            },
                            _ -> pause());
        } else {
            pause();
        }
    }

    private void pause() {
        isAttemptRunning = false;
        isPaused = true;
        long thisPause = ++pauseCount;
        // The timer clears isPaused only if no later pause has begun. That can happen if an event
        // ends this pause early.
        context.tasks()
                .schedule(backoff.nextPauseNanos(), () -> isPaused &= thisPause != pauseCount);
    }
}
