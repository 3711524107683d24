package dev.plinth.keyspaces.controller;

import dev.plinth.keyspaces.catalog.AccessPolicy;
import dev.plinth.keyspaces.catalog.CatalogChange;
import java.util.List;
import java.util.Set;

/**
 * Proposes that the cluster refuse older members (etcd, and Plinth up to 0.4.0). It does so once
 * the cluster routes clients to stores by client names or TLS server names, and a survey shows that
 * every member follows the {@link AccessPolicy}. Doing so earlier would cut off a member that
 * serves clients. Only the controller's turns may use this class.
 */
final class UpgradeMonitor {
    private final ControllerContext context;
    private final Backoff backoff = new Backoff();
    private boolean isAsking;
    private boolean isPaused;
    private long pauseCount;

    UpgradeMonitor(ControllerContext context) {
        this.context = context;
    }

    void turn(Set<ControllerEvents.Kind> events) {
        if (events.contains(ControllerEvents.Kind.MEMBERS)) {
            // The last older member may just have been upgraded or removed.
            isPaused = false;
            backoff.reset();
        }
        if (!isDue()) {
            context.state().setOlderMembers(List.of());
        } else if (!isAsking && !isPaused) {
            isAsking = true;
            context.tasks()
                    .then(
                            CatalogSurvey.make(
                                    context.main(), context.host().peers(), /* clusterId= */ 0),
                            this::surveyed,
                            _ -> pause());
        }
    }

    /**
     * Whether the catalog is up to date, and wants older members refused as soon as the cluster has
     * none.
     */
    private boolean isDue() {
        return context.catalogSync().isCurrent() && context.store().awaitsUpgrade();
    }

    private void surveyed(CatalogSurvey survey) {
        List<String> older = survey.olderOrSilent(context.main());
        context.state().setOlderMembers(older);
        if (!isDue()) {
            isAsking = false;
        } else if (older.isEmpty()) {
            context.tasks()
                    .then(
                            context.state().change(CatalogChange.Decide.REFUSAL),
                            _ -> {
                                isAsking = false;
                                backoff.reset();
                            },
                            _ -> pause());
        } else {
            pause();
        }
    }

    private void pause() {
        isAsking = false;
        isPaused = true;
        long thisPause = ++pauseCount;
        // The timer ends only this pause. An event may have ended it early, and another may have
        // begun.
        context.tasks().after(backoff.next(), () -> isPaused &= thisPause != pauseCount);
    }
}
