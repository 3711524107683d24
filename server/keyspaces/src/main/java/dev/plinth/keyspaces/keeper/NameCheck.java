package dev.plinth.keyspaces.keeper;

import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.result.RefusedException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/**
 * Waits until all members route by a name that this one has applied. A member that does not know
 * the name may lead its clients to the main store. Only for the keeper's turns.
 */
final class NameCheck {
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(4);
    private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(25);

    private final Desk desk;
    private final long serial;
    private final CompletableFuture<Void> done;
    private final List<ClusterMember> missing;

    NameCheck(Desk desk, CompletableFuture<Void> done) {
        this.desk = desk;
        this.serial = desk.store().serial();
        this.done = done;
        missing = new ArrayList<>(desk.main().members().list());
        // A member without a name serves only after its announcement, which is later in the log.
        missing.removeIf(member -> member.id() == desk.memberId() || member.name().isEmpty());
    }

    void start() {
        if (missing.isEmpty()) {
            done.complete(null);
            return;
        }
        desk.turns().after(PATIENCE_NANOS, this::giveUp);
        missing.forEach(this::ask);
    }

    private void ask(ClusterMember member) {
        desk.turns()
                .then(
                        Survey.ask(desk.main(), desk.host().peers(), 0, member, 0),
                        survey -> heard(member, survey),
                        _ -> heard(member, Survey.NOBODY));
    }

    private void heard(ClusterMember member, Survey survey) {
        if (survey.reports().stream().anyMatch(it -> it.isRouting() && it.serial() >= serial)) {
            missing.remove(member);
        } else if (!done.isDone()) {
            desk.turns().after(PAUSE_NANOS, () -> ask(member));
        }
        if (missing.isEmpty()) {
            done.complete(null);
        }
    }

    private void giveUp() {
        done.completeExceptionally(
                RefusedException.unmapped(
                        "the change has taken effect, but not on "
                                + missing.stream()
                                        .map(Survey::describe)
                                        .collect(Collectors.joining(" and "))
                                + ", as far as is known; there, the new names may lead to the main"
                                + " store. Before you give them to clients, let such a member catch"
                                + " up on this release, or stop it"));
    }
}
