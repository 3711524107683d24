package dev.plinth.keyspaces.controller;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.CatalogChange;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.server.backup.archive.Lineage;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.cluster.Quorum;
import dev.plinth.server.state.result.RefusedException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Carries out one operator's call that creates or restores a keyspace. It makes the files of the
 * first replica, and adds the keyspace to the catalog. Each member's {@link ReplicaReconciler} does
 * the rest, and also cleans up after a failure, so nothing depends on this object after a crash.
 */
final class Creation {
    /**
     * How long the call waits for the keyspace to serve, once its files are made. The time to send
     * them to the other members is added. If the call times out, the creation still goes on.
     */
    private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(30);

    /**
     * The time allowed for sending the snapshot to the other members, as a multiple of the time
     * that this member took to read it.
     */
    private static final int TRANSFER_FACTOR = 20;

    /**
     * The arguments of the operator's call.
     *
     * @param snapshot the file with the first content; null for an empty keyspace
     * @param keepMillis for a restore, how long to keep the files of the replaced keyspace; null if
     *     this is no restore
     */
    record Request(
            String name,
            Address address,
            long quotaBytes,
            @Nullable Path snapshot,
            @Nullable Long keepMillis) {}

    private final Request request;
    private final long clusterId;
    private final ControllerContext context;
    private final CompletableFuture<Keyspace> done;
    private final Backoff backoff = new Backoff();

    Creation(
            Request request,
            long clusterId,
            ControllerContext context,
            CompletableFuture<Keyspace> done) {
        this.request = request;
        this.clusterId = clusterId;
        this.context = context;
        this.done = done;
    }

    boolean isDone() {
        return done.isDone();
    }

    /**
     * Catches up with the main store, asks the other members for their reports, and goes on in
     * {@link #checkAndCreate}.
     */
    void start() {
        context.tasks()
                .onCompletion(
                        context.main()
                                .catchUp()
                                .thenCompose(_ ->
                                        CatalogSurvey.collect(
                                                context.main(),
                                                context.host().peers(),
                                                /* clusterId= */ 0)),
                        this::checkAndCreate,
                        failure ->
                                fail(
                                        "nothing was changed, because the main store does not respond: "
                                                + OperatorRequests.errorMessage(failure)));
    }

    /**
     * Checks that the catalog would accept the keyspace and that enough members respond, and then
     * makes its files.
     */
    private void checkAndCreate(CatalogSurvey survey) {
        if (isDone()) {
            return;
        }
        if (context.store().isBehind()) {
            fail(ControllerState.CATALOG_BEHIND_MESSAGE);
            return;
        }
        Keyspace replaced =
                request.keepMillis() == null
                        ? null
                        : context.store().catalog().byName(request.name());
        if (request.keepMillis() != null && replaced == null) {
            fail("there is no keyspace of that name to restore; create it from the snapshot");
            return;
        }
        // clusterId was derived from the keyspace that had the name when the call began. An
        // unrelated one may have taken the name since.
        if (replaced != null && !Lineage.isSame(replaced.clusterId(), clusterId)) {
            fail("nothing was changed, because the keyspace of that name is a new one; try again");
            return;
        }
        // This member becomes the founder: it has the first replica. If its clock lags behind the
        // others, the lag is added to the time for which the replaced files are kept.
        CatalogChange.Create change =
                new CatalogChange.Create(
                        request.name(),
                        clusterId,
                        request.address(),
                        request.quotaBytes(),
                        context.memberId(),
                        replaced == null ? 0 : replaced.clusterId(),
                        request.keepMillis() == null
                                ? 0
                                : survey.extendByClockLag(
                                        request.keepMillis(), context.clock().wallMillis()));
        try {
            Keyspace keyspace = context.store().preview(change);
            // A new keyspace needs a response from every member, and a restore from most voters.
            if (replaced == null ? survey.silentMembers().isEmpty() : hasMajority(survey)) {
                makeFilesAndPropose(keyspace, change);
            } else {
                fail(
                        (replaced == null
                                        ? "a new keyspace needs all members, but "
                                        : "nothing was changed: a restore needs most voters, but ")
                                + String.join(", and ", survey.silentMembers())
                                + "; start, upgrade or remove such a member first");
            }
        } catch (RefusedException refused) {
            fail(OperatorRequests.errorMessage(refused));
        }
    }

    /**
     * Whether a majority of the voters has responded. That is enough for a restore, which moves no
     * port or name. Requiring all members could deadlock: a failed member cannot be removed while
     * the keyspace that needs the restore has no leader.
     */
    private boolean hasMajority(CatalogSurvey survey) {
        List<Long> voters = context.main().members().confState().voters();
        long others =
                survey.reports().stream()
                        .map(CatalogReport::memberId)
                        .filter(voters::contains)
                        .count();
        // The 1 is this member, which is a voter because the catalog lets no learner create a
        // keyspace.
        return Quorum.isMajority(others + 1, voters.size());
    }

    /**
     * Makes the first replica's files, and then proposes the keyspace. Making the files may take
     * minutes. So it does not count against the limit on concurrent file work, where it would hold
     * up the other keyspaces.
     */
    private void makeFilesAndPropose(Keyspace keyspace, CatalogChange.Create change) {
        long startNanos = context.clock().monotonicNanos();
        context.tasks()
                .onCompletion(
                        context.tasks()
                                .runOnWorker(() -> {
                                    context.host().pendingCreations().add(clusterId);
                                    context.replicas()
                                            .createFounderFiles(
                                                    keyspace,
                                                    context.memberId(),
                                                    request.snapshot());
                                    return true;
                                }),
                        _ -> {
                            long tookNanos = context.clock().monotonicNanos() - startNanos;
                            context.tasks()
                                    .schedule(
                                            TIMEOUT_NANOS + TRANSFER_FACTOR * tookNanos,
                                            () -> fail(describeProgress()));
                            propose(change);
                        },
                        failure ->
                                fail(
                                        "nothing was changed: "
                                                + OperatorRequests.errorMessage(failure)));
    }

    /**
     * Proposes the creation again and again, until the catalog has the keyspace or refuses it, or
     * the call has ended.
     */
    private void propose(CatalogChange.Create change) {
        if (isDone() || context.store().get(clusterId) != null) {
            return;
        }
        context.tasks()
                .onCompletion(
                        context.state().propose(change),
                        _ -> context.requestReconcile().accept(clusterId),
                        failure -> {
                            // UNMAPPED means an error that is not one of etcd's: the catalog has
                            // refused the change. After other errors, such as a timeout, the
                            // outcome is unknown.
                            if (RefusedException.of(failure).error() == EtcdError.UNMAPPED
                                    && context.store().get(clusterId) == null) {
                                fail(OperatorRequests.errorMessage(failure));
                            } else {
                                context.tasks()
                                        .schedule(backoff.nextPauseNanos(), () -> propose(change));
                            }
                        });
    }

    /**
     * Completes the call if the creation has ended. Call this after each change of the keyspace or
     * its replica.
     */
    void checkProgress() {
        Keyspace keyspace = context.store().get(clusterId);
        Replica replica = context.state().replica(clusterId);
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

    /**
     * Describes for the operator how far the creation has come, and what happens to it after the
     * call has failed.
     */
    String describeProgress() {
        Keyspace keyspace = context.store().get(clusterId);
        if (keyspace == null) {
            return "the main store has not confirmed the creation; the list of keyspaces will show whether it goes on";
        }
        Replica replica = context.state().replica(clusterId);
        String trouble = context.state().whyNotServing(clusterId);
        String notServing =
                "it does not serve on this member yet" + (trouble == null ? "" : ": " + trouble);
        if (keyspace.state() == Keyspace.State.ACTIVE) {
            return "the keyspace is active, but " + notServing;
        }
        String missing =
                replica == null
                        ? ""
                        : Activation.missingVoters(
                                        context, keyspace, context.state().group(replica))
                                .stream()
                                .map(CatalogSurvey::describe)
                                .collect(Collectors.joining(" and "));
        String cause =
                !missing.isEmpty()
                        ? "it waits for " + missing
                        : replica != null && replica.isAnnounced()
                                ? "it waits for the main store"
                                : notServing;
        return "the keyspace is still being created, and "
                + cause
                + "; that goes on until you delete it"
                + (request.keepMillis() == null ? "" : ", and the old one serves meanwhile");
    }

    /**
     * Fails the call, unless it has ended, and makes the controller look at the keyspace, which may
     * have files to clean up.
     */
    void fail(String reason) {
        if (done.completeExceptionally(RefusedException.withUnknownStatus(reason))) {
            context.requestReconcile().accept(clusterId);
        }
    }
}
