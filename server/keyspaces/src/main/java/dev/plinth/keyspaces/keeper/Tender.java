package dev.plinth.keyspaces.keeper;

import dev.plinth.keyspaces.catalog.Change;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.catalog.ReplicaIds;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.storage.DamageException;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Brings one keyspace on this member in line with the catalog. Each step follows from the catalog
 * and the files alone, so a new process goes on where a crash has stopped the last one.
 *
 * <p>A replica ID must never run on two sets of files, or it could vote twice. So the order is:
 * make the files, record their ID as the seat, start. Files run only under the ID of the seat, and
 * a seat without its files is never filled again.
 */
final class Tender {
    /** A replica that fails after this time starts again at once. */
    private static final long STEADY_NANOS = TimeUnit.MINUTES.toNanos(5);

    private static final long SLOW_START_NANOS = TimeUnit.SECONDS.toNanos(30);

    private final long clusterId;
    private final Desk desk;
    private final Chores chores;
    private final Repair repair;
    private final Activation activation;
    private final Disposal disposal;

    private boolean isInspected;
    private OptionalLong storedId = OptionalLong.empty();
    private @Nullable Replica replica;

    /** The settings that the replica has. */
    private @Nullable Keyspace followed;

    private long openedNanos;

    Tender(long clusterId, Desk desk) {
        this.clusterId = clusterId;
        this.desk = desk;
        this.chores = new Chores(clusterId, desk);
        this.repair = new Repair(clusterId, desk, chores, () -> isInspected = false);
        this.activation = new Activation(desk, chores);
        this.disposal = new Disposal(clusterId, desk, chores);
    }

    void requestRepair(CompletableFuture<Void> done) {
        repair.request(done);
    }

    void stop() {
        chores.stop();
    }

    boolean isStopped() {
        return replica == null && !chores.isWorking();
    }

    /** Returns false if nothing is left of the keyspace. */
    boolean step() {
        boolean remains = chores.isWorking() || tend(desk.store().get(clusterId));
        repair.dropSurvey();
        return remains;
    }

    private boolean tend(@Nullable Keyspace keyspace) {
        if (chores.isStopping()) {
            retire("the member is stopping");
        } else if (keyspace == null) {
            // A catalog that is behind will soon have it again, and the group needs this vote.
            return desk.store().isBehind()
                    || retire("the cluster does not list the keyspace")
                    || chores.isWaiting()
                    || disposal.tendUnknown();
        } else if (keyspace.state() == Keyspace.State.DELETED) {
            if (!retire("the keyspace is deleted") && !chores.isWaiting()) {
                disposal.tendDeleted(keyspace);
            }
        } else if (keyspace.isOrphan()) {
            String reason =
                    "the main store was restored without it; give plinth ctl keyspace restore --from a backup, a"
                            + " snapshot of its own or its folder, which is left alone, or delete it";
            retire(reason);
            chores.report(reason);
        } else {
            disposal.reset();
            if (replica != null) {
                tendRunning(keyspace, replica);
            } else if (!chores.isWaiting() && !activation.step(keyspace, null, repair.isNeeded())) {
                tendClosed(keyspace);
            }
        }
        // A pause that has just begun needs its timer.
        var _ = chores.isWaiting();
        return true;
    }

    /** Forgets the files, and closes the replica. Returns whether there was one. */
    private boolean retire(String reason) {
        repair.cancel(reason);
        if (isInspected) {
            isInspected = false;
            chores.forgetFailures();
            chores.report(null);
        }
        return close();
    }

    private boolean close() {
        Replica closing = replica;
        if (closing == null) {
            return false;
        }
        publish(null);
        chores.close(closing::close);
        return true;
    }

    private void publish(@Nullable Replica running) {
        replica = running;
        desk.kept().setReplica(clusterId, running);
        desk.events().replicaChanged(clusterId);
    }

    private void tendRunning(Keyspace keyspace, Replica running) {
        Replica.End end = running.end();
        if (end != null) {
            ended(end);
            return;
        }
        if (running.isAnnounced()) {
            desk.starts().ended(clusterId);
            desk.kept().demands().end(clusterId);
        }
        running.setAwaited(desk.kept().demands().hasClient(clusterId));
        if (desk.isOutdated(running.id(), keyspace)) {
            close();
            return;
        }
        if (followed == null
                || followed.state() != keyspace.state()
                || !followed.address().equals(keyspace.address())
                || followed.quotaBytes() != keyspace.quotaBytes()) {
            followed = keyspace;
            running.update(keyspace);
        }
        chores.report(
                running.isAnnounced() || !chores.isOver(openedNanos + SLOW_START_NANOS)
                        ? null
                        : "its replica waits for a leader, or for the leader's data");
        if (chores.isWaiting()) {
            return;
        }
        if (repair.isRequested()) {
            if (mayRepair() && repair.mayClose(desk.kept().group(running))) {
                close();
            }
        } else if (!isSeated(running.id(), keyspace) && mayTakeSeat()) {
            // A copy of the catalog has taken it back.
            chores.propose(new Change.Seat(clusterId, desk.memberId(), running.id()));
        } else if (keyspace.state() == Keyspace.State.ACTIVE && mayTakeSeat()) {
            activation.confirmVote(keyspace, running);
        } else {
            var _ = activation.step(keyspace, running, false);
        }
    }

    private void ended(Replica.End end) {
        close();
        if (chores.now() - openedNanos >= STEADY_NANOS) {
            chores.forgetFailures();
        }
        switch (end.kind()) {
            case DAMAGED ->
                    repair.need(Repair.Cause.DAMAGED, "its files are damaged: " + end.reason());
            case REMOVED ->
                    repair.need(
                            Repair.Cause.REMOVED, "the keyspace has removed this member's replica");
            case FAILED ->
                    chores.report("its replica has failed, and starts again: " + end.reason());
        }
        // Also a disk that damages each new replica must not keep the leader sending snapshots.
        chores.pause();
    }

    private void tendClosed(Keyspace keyspace) {
        if (!isInspected) {
            inspect(keyspace);
        } else if (repair.isNeeded()) {
            if (mayRepair()) {
                repair.step(keyspace, storedId);
            }
        } else if (storedId.isEmpty() || !ReplicaIds.isOn(storedId.getAsLong(), desk.memberId())) {
            tendWithoutOwnFiles(keyspace);
        } else if (desk.isOutdated(storedId.getAsLong(), keyspace)) {
            need(Repair.Cause.LOST, "its files are those of an earlier replica");
        } else if (repair.isRequested()) {
            need(Repair.Cause.ASKED, "an operator has asked for its repair");
        } else if (isSeated(storedId.getAsLong(), keyspace)) {
            // This needs no quorum of the main store.
            if (keyspace.state() == Keyspace.State.CREATING
                    || desk.starts()
                            .admits(
                                    clusterId,
                                    desk.kept().demands().of(clusterId),
                                    this::isStartUnderWay)) {
                open(keyspace);
            }
        } else if (mayTakeSeat()) {
            chores.propose(new Change.Seat(clusterId, desk.memberId(), storedId.getAsLong()));
        }
    }

    private boolean isStartUnderWay() {
        return replica == null ? chores.isWorking() : replica.isElecting();
    }

    private void tendWithoutOwnFiles(Keyspace keyspace) {
        if (keyspace.seats().containsKey(desk.memberId())) {
            need(
                    Repair.Cause.LOST,
                    "its files are missing in " + desk.replicas().directory(keyspace));
            return;
        }
        repair.refuse("this member has no replica yet");
        if (!mayTakeSeat()) {
            return;
        }
        if (keyspace.seats().keySet().stream()
                .noneMatch(desk.main().members().members()::containsKey)) {
            chores.report(
                    "no member of the cluster has its data; restore it from a snapshot, or delete it");
            return;
        }
        isInspected = false;
        if (storedId.isPresent()) {
            chores.log()
                    .info(
                            "setting aside the replica of an earlier member",
                            "replica-id",
                            MemberIds.text(storedId.getAsLong()));
            chores.work(
                    "set its old files aside", () -> desk.replicas().setAside(clusterId), () -> {});
        } else {
            chores.work(
                    "make its files",
                    () -> desk.replicas().prepare(keyspace, desk.memberId()),
                    () -> {});
        }
    }

    private void need(Repair.Cause cause, String reason) {
        repair.need(cause, reason);
        desk.look().accept(clusterId);
    }

    private boolean isSeated(long replicaId, Keyspace keyspace) {
        return keyspace.seats().getOrDefault(desk.memberId(), 0L) == replicaId;
    }

    /** A catalog that is not current may lack a seat that an earlier process has used. */
    private boolean mayTakeSeat() {
        return desk.comparisons().isCurrent()
                && !desk.store().isLeaving(desk.memberId())
                && desk.main().members().members().containsKey(desk.memberId());
    }

    private boolean mayRepair() {
        if (!mayTakeSeat()) {
            repair.refuse(
                    desk.comparisons().isCurrent()
                            ? "this member is leaving the cluster"
                            : "this member has not caught up with the main store");
            return false;
        }
        return true;
    }

    private void inspect(Keyspace keyspace) {
        chores.work(
                () -> desk.replicas().storedId(keyspace),
                id -> {
                    storedId = id;
                    isInspected = true;
                },
                failure -> {
                    storedId = OptionalLong.empty();
                    isInspected = handleAsDamage("read its files", failure);
                });
    }

    private void open(Keyspace keyspace) {
        chores.work(
                () -> {
                    if (keyspace.founderId() == desk.memberId()) {
                        desk.host().notes().remove(clusterId);
                    }
                    return desk.replicas()
                            .open(keyspace, () -> desk.events().replicaChanged(clusterId));
                },
                opened -> {
                    followed = keyspace;
                    openedNanos = chores.now();
                    publish(opened);
                },
                // The files may be gone, or others, by the next attempt.
                failure -> isInspected = handleAsDamage("start its replica", failure));
    }

    private boolean handleAsDamage(String what, Throwable failure) {
        boolean isDamage = failure instanceof Exception cause && DamageException.isDamage(cause);
        if (isDamage) {
            repair.need(Repair.Cause.DAMAGED, "its files are damaged: " + failure.getMessage());
        } else {
            repair.refuse("cannot " + what + ": " + failure.getMessage());
            chores.failed(what, failure);
        }
        return isDamage;
    }
}
