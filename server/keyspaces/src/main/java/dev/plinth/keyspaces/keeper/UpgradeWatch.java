package dev.plinth.keyspaces.keeper;

import dev.plinth.keyspaces.catalog.Change;
import dev.plinth.keyspaces.catalog.Policy;
import java.util.List;
import java.util.Set;

/**
 * Lets the cluster refuse older members once names are in use, and every member is known to follow
 * the {@link Policy}. Doing so earlier would cut off a member that serves clients. Only for the
 * keeper's turns.
 */
final class UpgradeWatch {
    private final Desk desk;
    private final Backoff backoff = new Backoff();
    private boolean isAsking;
    private boolean isPaused;
    private long pauses;

    UpgradeWatch(Desk desk) {
        this.desk = desk;
    }

    void turn(Set<Events.Kind> events) {
        if (events.contains(Events.Kind.MEMBERS)) {
            // The last older member may just have been upgraded or removed.
            isPaused = false;
            backoff.reset();
        }
        if (!isDue()) {
            desk.kept().setOlderMembers(List.of());
        } else if (!isAsking && !isPaused) {
            isAsking = true;
            desk.turns()
                    .then(
                            Survey.make(desk.main(), desk.host().peers(), 0),
                            this::surveyed,
                            _ -> pause());
        }
    }

    private boolean isDue() {
        return desk.comparisons().isCurrent() && desk.store().awaitsUpgrade();
    }

    private void surveyed(Survey survey) {
        List<String> older = survey.olderOrSilent(desk.main());
        desk.kept().setOlderMembers(older);
        if (!isDue()) {
            isAsking = false;
        } else if (older.isEmpty()) {
            desk.turns()
                    .then(
                            desk.kept().change(Change.Decide.REFUSAL),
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
        long pause = ++pauses;
        desk.turns().after(backoff.next(), () -> isPaused &= pause != pauses);
    }
}
