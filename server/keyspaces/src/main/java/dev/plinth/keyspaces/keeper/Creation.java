package dev.plinth.keyspaces.keeper;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Change;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.server.backup.archive.Lineage;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.result.RefusedException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * One call that creates or restores a keyspace. It makes the files and gets them into the catalog.
 * The tenders do the rest, and also clear up, so nothing depends on this object after a crash.
 */
final class Creation {
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(30);

    /** The others need longer to receive a snapshot than this member needs to read it. */
    private static final int TRANSFER_FACTOR = 20;

    /**
     * What the operator wants.
     *
     * @param keepMillis how long to keep the keyspace that it replaces; null for a new one
     */
    record Order(
            String name,
            Address address,
            long quotaBytes,
            @Nullable Path snapshot,
            @Nullable Long keepMillis) {}

    private final Order order;
    private final long clusterId;
    private final Desk desk;
    private final CompletableFuture<Keyspace> done;
    private final Backoff backoff = new Backoff();

    Creation(Order order, long clusterId, Desk desk, CompletableFuture<Keyspace> done) {
        this.order = order;
        this.clusterId = clusterId;
        this.desk = desk;
        this.done = done;
    }

    boolean isDone() {
        return done.isDone();
    }

    void start() {
        desk.turns()
                .then(
                        desk.main()
                                .catchUp()
                                .thenCompose(_ -> Survey.make(desk.main(), desk.host().peers(), 0)),
                        this::check,
                        failure ->
                                fail(
                                        "nothing was changed, because the main store does not respond: "
                                                + Control.text(failure)));
    }

    private void check(Survey survey) {
        if (isDone()) {
            return;
        }
        if (desk.store().isBehind()) {
            fail(KeptKeyspaces.BEHIND);
            return;
        }
        Keyspace replaced =
                order.keepMillis() == null ? null : desk.store().catalog().byName(order.name());
        if (order.keepMillis() != null && replaced == null) {
            fail("there is no keyspace of that name to restore; create it from the snapshot");
            return;
        }
        if (replaced != null && !Lineage.isSame(replaced.clusterId(), clusterId)) {
            fail("nothing was changed, because the keyspace of that name is a new one; try again");
            return;
        }
        Change.Create change =
                new Change.Create(
                        order.name(),
                        clusterId,
                        order.address(),
                        order.quotaBytes(),
                        desk.memberId(),
                        replaced == null ? 0 : replaced.clusterId(),
                        order.keepMillis() == null
                                ? 0
                                : survey.allowingForLag(
                                        order.keepMillis(), desk.clock().wallMillis()));
        try {
            Keyspace keyspace = desk.store().preview(change);
            if (replaced == null ? survey.silences().isEmpty() : hasMajority(survey)) {
                found(keyspace, change);
            } else {
                fail(
                        (replaced == null
                                        ? "a new keyspace needs all members, but "
                                        : "nothing was changed: a restore needs most voters, but ")
                                + String.join(", and ", survey.silences())
                                + "; start, upgrade or remove such a member first");
            }
        } catch (RefusedException refused) {
            fail(Control.text(refused));
        }
    }

    /**
     * A restore moves no port or name, so it can do without some members. It must, because a
     * keyspace without a leader blocks their removal.
     */
    private boolean hasMajority(Survey survey) {
        List<Long> voters = desk.main().members().confState().voters();
        long others =
                survey.reports().stream().map(Report::memberId).filter(voters::contains).count();
        return (others + 1) * 2 > voters.size();
    }

    /** This may take minutes, so it does not use one of the places for the others' files. */
    private void found(Keyspace keyspace, Change.Create change) {
        long startNanos = desk.clock().monotonicNanos();
        desk.turns()
                .then(
                        desk.turns()
                                .blocking(() -> {
                                    desk.host().notes().add(clusterId);
                                    desk.replicas()
                                            .found(keyspace, desk.memberId(), order.snapshot());
                                    return true;
                                }),
                        _ -> {
                            long tookNanos = desk.clock().monotonicNanos() - startNanos;
                            desk.turns()
                                    .after(
                                            PATIENCE_NANOS + TRANSFER_FACTOR * tookNanos,
                                            () -> fail(progress()));
                            propose(change);
                        },
                        failure -> fail("nothing was changed: " + Control.text(failure)));
    }

    private void propose(Change.Create change) {
        if (isDone() || desk.store().get(clusterId) != null) {
            return;
        }
        desk.turns()
                .then(
                        desk.kept().change(change),
                        _ -> desk.look().accept(clusterId),
                        failure -> {
                            if (RefusedException.of(failure).error() == EtcdError.UNMAPPED
                                    && desk.store().get(clusterId) == null) {
                                fail(Control.text(failure));
                            } else {
                                desk.turns().after(backoff.next(), () -> propose(change));
                            }
                        });
    }

    /** Call this after each change of the keyspace or its replica. */
    void look() {
        Keyspace keyspace = desk.store().get(clusterId);
        Replica replica = desk.kept().replica(clusterId);
        if (keyspace == null) {
            return;
        }
        if (keyspace.state() == Keyspace.State.DELETED) {
            fail("the keyspace was deleted before its creation had ended");
        } else if (keyspace.state() == Keyspace.State.ACTIVE
                && replica != null
                && replica.isAnnounced()) {
            done.complete(keyspace);
        }
    }

    /** How far the creation has come, and what becomes of it without this call. */
    String progress() {
        Keyspace keyspace = desk.store().get(clusterId);
        if (keyspace == null) {
            return "the main store has not confirmed the creation; the list of keyspaces will show whether it goes on";
        }
        Replica replica = desk.kept().replica(clusterId);
        String trouble = desk.kept().trouble(clusterId);
        String here =
                "it does not serve on this member yet" + (trouble == null ? "" : ": " + trouble);
        if (keyspace.state() == Keyspace.State.ACTIVE) {
            return "the keyspace is active, but " + here;
        }
        String missing =
                replica == null
                        ? ""
                        : Activation.missing(desk, keyspace, desk.kept().group(replica)).stream()
                                .map(Survey::describe)
                                .collect(Collectors.joining(" and "));
        String cause =
                !missing.isEmpty()
                        ? "it waits for " + missing
                        : replica != null && replica.isAnnounced()
                                ? "it waits for the main store"
                                : here;
        return "the keyspace is still being created, and "
                + cause
                + "; that goes on until you delete it"
                + (order.keepMillis() == null ? "" : ", and the old one serves meanwhile");
    }

    void fail(String reason) {
        if (done.completeExceptionally(RefusedException.unmapped(reason))) {
            desk.look().accept(clusterId);
        }
    }
}
