package dev.plinth.keyspaces.controller;

import dev.plinth.keyspaces.catalog.AccessPolicy;
import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.CatalogChange;
import dev.plinth.keyspaces.catalog.ClientRoute;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.catalog.UndeleteVoters;
import dev.plinth.keyspaces.controller.CatalogReport.FileState;
import dev.plinth.keyspaces.local.KeyspaceControl;
import dev.plinth.server.backup.archive.Lineage;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.result.RefusedException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import java.util.function.LongPredicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The {@link ReplicaController}'s implementation of {@link KeyspaceControl}. It turns an operator's
 * calls into changes of the catalog or repairs, and completes each call when its change has taken
 * effect. Calls may come from any thread. Some calls first make a <em>survey</em>: they ask the
 * other members for reports. A member that sends none is <em>silent</em>.
 */
final class OperatorRequests implements KeyspaceControl {
    /**
     * How long a delete or undelete waits for the reports of the other members. It needs only the
     * quorum, so it does not wait long for a silent member.
     */
    private static final long SURVEY_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** How long an undelete waits for voters to check their files. */
    private static final long FILE_CHECK_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(3);

    /** The pause before an undelete asks those voters again. */
    private static final long CHECK_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** An undelete that waits for this member's replica to start. */
    private record PendingUndelete(long clusterId, CompletableFuture<Void> done) {}

    private final ControllerContext context;
    private final FenceConfirmations confirmations;
    private final LongFunction<ReplicaReconciler> reconcilers;

    /**
     * The calls that create or restore a keyspace, by its cluster ID. Only for the controller's
     * turns.
     */
    private final Map<Long, Creation> creations = new HashMap<>();

    /** The undeletes that wait for a replica. Only for the controller's turns. */
    private final List<PendingUndelete> pendingUndeletes = new ArrayList<>();

    /** The pauses of undeletes between two surveys. Only for the controller's turns. */
    private final List<CompletableFuture<Void>> pauses = new ArrayList<>();

    /** Guarded by this, so that no call is posted after the controller's last turn. */
    private boolean isStopped;

    OperatorRequests(
            ControllerContext context,
            FenceConfirmations confirmations,
            LongFunction<ReplicaReconciler> reconcilers) {
        this.context = context;
        this.confirmations = confirmations;
        this.reconcilers = reconcilers;
    }

    @Override
    public CompletionStage<Keyspace> create(
            String name, Address address, long quotaBytes, @Nullable Path snapshot) {
        return beginCreation(
                        new Creation.Request(
                                name, address, quotaBytes, snapshot, /* keepMillis= */ null))
                .thenCompose(made -> whenUsable(address).thenApply(_ -> made));
    }

    @Override
    public CompletionStage<Keyspace> restore(String name, Path snapshot, long keepMillis) {
        // The new keyspace takes its address and quota from the one that it replaces.
        return beginCreation(
                new Creation.Request(
                        name, Address.NONE, /* quotaBytes= */ 0, snapshot, keepMillis));
    }

    private CompletionStage<Keyspace> beginCreation(Creation.Request request) {
        return runInController(done -> {
            Keyspace replaced =
                    request.keepMillis() == null
                            ? null
                            : context.store().catalog().byName(request.name());
            // A restored keyspace keeps half of its old cluster ID, by which backups recognize it.
            long clusterId =
                    replaced == null
                            ? context.host().random().nextLong()
                            : Lineage.next(replaced.clusterId(), context.host().random());
            Creation creation = new Creation(request, clusterId, context, done);
            creations.put(clusterId, creation);
            creation.start();
        });
    }

    @Override
    public CompletionStage<Void> update(
            String name, Address before, Address after, long quotaBytes) {
        // All members must respond before a keyspace gets a new port or name. The main store is
        // exempt, because a locked-out operator regains access by changing its names.
        boolean gainsRoute =
                !name.equals(Catalog.MAIN)
                        && !ClientRoute.of(before).containsAll(ClientRoute.of(after));
        CompletionStage<CatalogSurvey> surveyed =
                gainsRoute
                        ? CatalogSurvey.collect(
                                context.main(), context.host().peers(), /* clusterId= */ 0)
                        : CompletableFuture.completedStage(CatalogSurvey.EMPTY);
        return surveyed.thenCompose(survey ->
                        survey.silentMembers().isEmpty()
                                ? propose(new CatalogChange.Update(name, before, after, quotaBytes))
                                : CompletableFuture.failedStage(
                                        RefusedException.withUnknownStatus(
                                                "nothing was changed: a new port or name needs all members, but "
                                                        + String.join(
                                                                ", and ", survey.silentMembers()))))
                .thenCompose(_ -> whenUsable(after.equals(before) ? Address.NONE : after));
    }

    @Override
    public CompletionStage<Void> changeAccessPolicy(AccessPolicy.Decision decision) {
        CatalogChange change = new CatalogChange.Decide(decision);
        if (!needsAllMembers(decision)) {
            return propose(change);
        }
        return CatalogSurvey.collect(context.main(), context.host().peers(), /* clusterId= */ 0)
                .thenApply(survey -> survey.describeOlderOrSilentMembers(context.main()))
                .thenCompose(older ->
                        older.isEmpty()
                                ? propose(change)
                                : CompletableFuture.failedStage(
                                        RefusedException.withUnknownStatus(
                                                "all members must follow --admit and --older-members, but "
                                                        + String.join(", and ", older)
                                                        + "; upgrade, start or remove such a member first")));
    }

    /**
     * Whether a decision may only be proposed if all members are known to support the access
     * policy. A member of release 0.4.0 skips a decision, and never applies it later. After its
     * upgrade, it would admit different clients than the rest, or refuse older members although the
     * operator has allowed them.
     */
    private boolean needsAllMembers(AccessPolicy.Decision decision) {
        AccessPolicy policy = context.store().policy();
        // While older members are refused, all members follow the policy. Otherwise, only a
        // decision that neither restricts nor changes anything can skip the survey.
        return decision.restricts()
                ? !context.store().refusesOlderMembers()
                : !policy.refusesOlderMembers() && !policy.after(decision).equals(policy);
    }

    /**
     * Completes when clients can use an address. If the address has moved from another store, all
     * members must first confirm the move.
     */
    private CompletionStage<Void> whenUsable(Address address) {
        return runInController(done -> confirmations.completeWhenUnfenced(address, done));
    }

    @Override
    public CompletionStage<Void> delete(long clusterId, long keepMillis) {
        // Other members decide by their clocks when the files expire. So if this member's clock
        // lags, add the lag to the time for which the files are kept.
        return surveyBriefly(/* clusterId= */ 0)
                .thenApply(
                        survey -> survey.extendByClockLag(keepMillis, context.clock().wallMillis()))
                .thenCompose(millis ->
                        propose(
                                new CatalogChange.Delete(
                                        clusterId,
                                        context.keepUntilMillis(millis),
                                        /* isOnlyIfCreating= */ false)));
    }

    /**
     * Asks the other members for their reports, which include the keyspace {@code clusterId} unless
     * that is 0. A member that takes longer than {@link #SURVEY_TIMEOUT_NANOS} counts as silent.
     */
    private CompletionStage<CatalogSurvey> surveyBriefly(long clusterId) {
        return runInController(done -> {
            CompletableFuture<Void> timeout = new CompletableFuture<>();
            var _ =
                    CatalogSurvey.collect(
                                    context.main(), context.host().peers(), clusterId, timeout)
                            .thenAccept(done::complete);
            context.tasks().schedule(SURVEY_TIMEOUT_NANOS, () -> timeout.complete(null));
        });
    }

    @Override
    public CompletionStage<Void> undelete(long clusterId) {
        return requireFiles(clusterId, context.clock().monotonicNanos() + FILE_CHECK_TIMEOUT_NANOS)
                .thenCompose(_ -> propose(new CatalogChange.Undelete(clusterId)))
                .thenCompose(_ -> {
                    Keyspace keyspace = context.store().get(clusterId);
                    // Both waits begin now, so that they share one time limit.
                    CompletionStage<Void> started =
                            runInController(done -> completeWhenServing(clusterId, done));
                    return whenUsable(keyspace == null ? Address.NONE : keyspace.address())
                            .thenCompose(_ -> started);
                });
    }

    /**
     * Refuses an undelete if too few voters still have the keyspace's files. The catalog knows
     * which voters are still members, but not which have lost their files.
     */
    private CompletionStage<Void> requireFiles(long clusterId, long deadlineNanos) {
        return surveyBriefly(clusterId)
                .thenApply(others -> others.plus(context.state().report(clusterId)))
                .thenCompose(survey -> requireFiles(clusterId, survey, deadlineNanos));
    }

    private CompletionStage<Void> requireFiles(
            long clusterId, CatalogSurvey survey, long deadlineNanos) {
        Keyspace keyspace = context.store().get(clusterId);
        // The catalog itself refuses to undelete an unknown or expired keyspace.
        if (keyspace == null || keyspace.isExpired()) {
            return CompletableFuture.completedFuture(null);
        }
        if (keyspace.state() != Keyspace.State.DELETED) {
            return CompletableFuture.failedStage(
                    RefusedException.withUnknownStatus(
                            "keyspace \"%s\" is not deleted".formatted(keyspace.name())));
        }
        Set<Long> lacking = votersWith(FileState.LACKING, keyspace, survey);
        LongPredicate canHostReplica =
                member ->
                        context.main().members().members().containsKey(member)
                                && !context.store().isLeaving(member)
                                && !lacking.contains(member);
        UndeleteVoters voters = UndeleteVoters.of(keyspace, canHostReplica);
        // If no voter lacks its files, it is left to the catalog to check that enough of them are
        // still members.
        if (lacking.isEmpty() || voters.hasMajority()) {
            return requireConfirmedFiles(keyspace, survey, canHostReplica, deadlineNanos);
        }
        return CompletableFuture.failedStage(
                RefusedException.withUnknownStatus(
                        """
                        only %s of the %s voters of keyspace "%s" are still in the cluster and have its files; \
                        create a new one from a backup or from such files, with plinth ctl keyspace create --from SOURCE\
                        """
                                .formatted(voters.available(), voters.total(), keyspace.name())));
    }

    /** Returns the member IDs of the keyspace's voters that report this state of their files. */
    private static Set<Long> votersWith(FileState files, Keyspace keyspace, CatalogSurvey survey) {
        return survey.reports().stream()
                .filter(report -> report.files() == files)
                .map(CatalogReport::memberId)
                .filter(keyspace.assignments()::containsKey)
                .filter(member -> !keyspace.lifecycle().learners().contains(member))
                .collect(Collectors.toSet());
    }

    /**
     * Refuses an undelete if the majority depends on a voter that is silent or has not checked its
     * files, because that voter may have lost them. Until the deadline, this method asks again
     * while a check is missing.
     */
    private CompletionStage<Void> requireConfirmedFiles(
            Keyspace keyspace,
            CatalogSurvey survey,
            LongPredicate canHostReplica,
            long deadlineNanos) {
        Set<Long> usable = votersWith(FileState.USABLE, keyspace, survey);
        int possibleVoterCount = UndeleteVoters.of(keyspace, canHostReplica).available();
        UndeleteVoters confirmed =
                UndeleteVoters.of(keyspace, canHostReplica.and(usable::contains));
        Set<Long> unchecked = votersWith(FileState.UNCHECKED, keyspace, survey);
        if (!confirmed.hasMajority()
                && !unchecked.isEmpty()
                && context.clock().monotonicNanos() - deadlineNanos < 0) {
            return runInController(this::pause)
                    .thenCompose(_ -> requireFiles(keyspace.clusterId(), deadlineNanos));
        }
        // If every voter that may have files has confirmed them, waiting cannot help, and the
        // catalog decides.
        if (confirmed.available() == possibleVoterCount || confirmed.hasMajority()) {
            return CompletableFuture.completedFuture(null);
        }
        List<String> reasons = new ArrayList<>(survey.silentMembers());
        for (ClusterMember member : context.main().members().list()) {
            if (unchecked.contains(member.id())) {
                reasons.add(CatalogSurvey.describe(member) + " has not checked them yet");
            }
        }
        return CompletableFuture.failedStage(
                RefusedException.withUnknownStatus(
                        """
                        nothing was changed: most voters of keyspace "%s" must confirm that they have its files, \
                        but %s; try again when they run, and see their logs if that does not help\
                        """
                                .formatted(keyspace.name(), String.join(", and ", reasons))));
    }

    /** Completes {@code done} after {@link #CHECK_PAUSE_NANOS}. */
    private void pause(CompletableFuture<Void> done) {
        pauses.add(done);
        context.tasks()
                .schedule(
                        CHECK_PAUSE_NANOS,
                        () -> {
                            done.complete(null);
                            pauses.removeIf(CompletableFuture::isDone);
                        });
    }

    /**
     * Completes an undelete when this member's replica serves, or after a few seconds. It never
     * fails the call, because the keyspace is back whether or not it serves here.
     */
    private void completeWhenServing(long clusterId, CompletableFuture<Void> done) {
        PendingUndelete undelete = new PendingUndelete(clusterId, done);
        pendingUndeletes.add(undelete);
        context.tasks()
                .schedule(
                        FenceConfirmations.TIMEOUT_NANOS,
                        () -> {
                            pendingUndeletes.remove(undelete);
                            done.complete(null);
                        });
        context.requestReconcile().accept(clusterId);
    }

    private boolean isStarting(long clusterId) {
        Keyspace keyspace = context.store().get(clusterId);
        return keyspace != null
                && keyspace.state() != Keyspace.State.DELETED
                && !context.state().serves(clusterId);
    }

    /**
     * Proposes a change of the catalog. A refusal with its own text ({@code UNMAPPED}) is passed
     * on. Any other failure gets a message that says that the change may still take effect.
     */
    private CompletionStage<Void> propose(CatalogChange change) {
        return context.state()
                .propose(change)
                .exceptionallyCompose(failure -> {
                    RefusedException refused = RefusedException.of(failure);
                    return CompletableFuture.failedStage(
                            refused.error() == EtcdError.UNMAPPED
                                    ? refused
                                    : RefusedException.withUnknownStatus(
                                            "the main store has not confirmed the change ("
                                                    + errorMessage(refused)
                                                    + "); it may still take effect, as the list of keyspaces will show"));
                });
    }

    @Override
    public CompletionStage<Void> repair(long clusterId) {
        return runInController(done -> {
            Keyspace keyspace = context.store().get(clusterId);
            if (keyspace == null) {
                done.completeExceptionally(
                        RefusedException.withUnknownStatus(
                                "no keyspace has the cluster ID " + MemberIds.text(clusterId)));
            } else if (keyspace.state() == Keyspace.State.CREATING
                    && keyspace.founderId() == context.memberId()) {
                done.completeExceptionally(
                        RefusedException.withUnknownStatus(
                                "this member is still creating the keyspace; wait for that, or delete it"));
            } else {
                reconcilers.apply(clusterId).requestRepair(done);
                context.requestReconcile().accept(clusterId);
            }
        });
    }

    /** Runs {@code call} in a turn of the controller, and returns the result that it completes. */
    private synchronized <T> CompletionStage<T> runInController(
            Consumer<CompletableFuture<T>> call) {
        if (isStopped) {
            return CompletableFuture.failedStage(RefusedException.of(EtcdError.STOPPED));
        }
        CompletableFuture<T> done = new CompletableFuture<>();
        context.tasks().post(() -> call.accept(done));
        // The caller must not be able to cancel the result. A reconciler would then take over a new
        // keyspace's files while they are still being made.
        return done.minimalCompletionStage();
    }

    /** Whether a call is making files that the catalog does not know yet. */
    boolean isCreatingFiles(long clusterId) {
        Creation creation = creations.get(clusterId);
        return creation != null && !creation.isDone() && context.store().get(clusterId) == null;
    }

    /** Completes the creation or the undeletes of this keyspace, if they have ended. */
    void checkProgress(long clusterId) {
        for (PendingUndelete undelete : pendingUndeletes) {
            if (undelete.clusterId() == clusterId && !isStarting(clusterId)) {
                undelete.done().complete(null);
            }
        }
        Creation creation = creations.get(clusterId);
        if (creation != null) {
            creation.checkProgress();
            if (creation.isDone()) {
                creations.remove(clusterId);
            }
        }
    }

    synchronized void refuseCalls() {
        isStopped = true;
    }

    /**
     * Ends the waiting calls, because the member stops. An undelete that only waits for its replica
     * succeeds.
     */
    void endPendingCalls() {
        confirmations.failCalls();
        pauses.forEach(
                pause -> pause.completeExceptionally(RefusedException.of(EtcdError.STOPPED)));
        pendingUndeletes.forEach(undelete -> undelete.done().complete(null));
        creations
                .values()
                .forEach(each -> each.fail("the member is stopping; " + each.describeProgress()));
    }

    /** Returns the error message that a client would get for a failure. */
    static String errorMessage(Throwable failure) {
        RefusedException refused = RefusedException.of(failure);
        return refused.error() == EtcdError.UNMAPPED
                ? String.valueOf(refused.getMessage())
                : refused.error().text();
    }
}
