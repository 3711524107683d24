package dev.plinth.keyspaces.keeper;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Change;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.catalog.Policy;
import dev.plinth.keyspaces.catalog.Route;
import dev.plinth.keyspaces.catalog.Voters;
import dev.plinth.keyspaces.local.KeyspaceControl;
import dev.plinth.server.backup.archive.Lineage;
import dev.plinth.server.error.EtcdError;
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
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Carries out the operator's changes. */
final class Control implements KeyspaceControl {
    /** Some changes need only the quorum, so they do not wait long for a member that is silent. */
    private static final long SURVEY_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** An undelete that waits for this member's replica. */
    private record Start(long clusterId, CompletableFuture<Void> done) {}

    private final Desk desk;
    private final Confirmations confirmations;
    private final LongFunction<Tender> tenders;

    /** Only for the keeper's turns. */
    private final Map<Long, Creation> creations = new HashMap<>();

    /** Only for the keeper's turns. */
    private final List<Start> starts = new ArrayList<>();

    /** Guarded by this, so that no call is posted after the keeper's last turn. */
    private boolean isStopped;

    Control(Desk desk, Confirmations confirmations, LongFunction<Tender> tenders) {
        this.desk = desk;
        this.confirmations = confirmations;
        this.tenders = tenders;
    }

    @Override
    public CompletionStage<Keyspace> create(
            String name, Address address, long quotaBytes, @Nullable Path snapshot) {
        return begin(new Creation.Order(name, address, quotaBytes, snapshot, null))
                .thenCompose(made -> confirmed(address).thenApply(_ -> made));
    }

    @Override
    public CompletionStage<Keyspace> restore(String name, Path snapshot, long keepMillis) {
        return begin(new Creation.Order(name, Address.NONE, 0, snapshot, keepMillis));
    }

    private CompletionStage<Keyspace> begin(Creation.Order order) {
        return inTurn(done -> {
            Keyspace replaced =
                    order.keepMillis() == null ? null : desk.store().catalog().byName(order.name());
            long clusterId =
                    replaced == null
                            ? desk.host().random().nextLong()
                            : Lineage.next(replaced.clusterId(), desk.host().random());
            Creation creation = new Creation(order, clusterId, desk, done);
            creations.put(clusterId, creation);
            creation.start();
        });
    }

    @Override
    public CompletionStage<Void> update(
            String name, Address before, Address after, long quotaBytes) {
        // The main store's list is how an operator gets back in, so it never needs all members.
        boolean gains =
                !name.equals(Catalog.MAIN) && !Route.of(before).containsAll(Route.of(after));
        CompletionStage<Survey> members =
                gains
                        ? Survey.make(desk.main(), desk.host().peers(), 0)
                        : CompletableFuture.completedStage(Survey.NOBODY);
        return members.thenCompose(survey ->
                        survey.silences().isEmpty()
                                ? change(new Change.Update(name, before, after, quotaBytes))
                                : CompletableFuture.failedStage(
                                        RefusedException.unmapped(
                                                "nothing was changed: a new port or name needs all members, but "
                                                        + String.join(
                                                                ", and ", survey.silences()))))
                .thenCompose(_ -> confirmed(after.equals(before) ? Address.NONE : after));
    }

    @Override
    public CompletionStage<Void> decide(Policy.Decision decision) {
        Change change = new Change.Decide(decision);
        if (!needsAllMembers(decision)) {
            return change(change);
        }
        return Survey.make(desk.main(), desk.host().peers(), 0)
                .thenApply(survey -> survey.olderOrSilent(desk.main()))
                .thenCompose(older ->
                        older.isEmpty()
                                ? change(change)
                                : CompletableFuture.failedStage(
                                        RefusedException.unmapped(
                                                "all members must follow --admit and --older-members, but "
                                                        + String.join(", and ", older)
                                                        + "; upgrade, start or remove such a member first")));
    }

    /**
     * A member of release 0.4.0 passes over a decision for good. After its upgrade, it would admit
     * other clients than the rest, or undo the operator's permission of older members.
     */
    private boolean needsAllMembers(Policy.Decision decision) {
        Policy policy = desk.store().policy();
        return decision.restricts()
                ? !desk.store().refusesOlderMembers()
                : !policy.refusesOlderMembers() && !policy.after(decision).equals(policy);
    }

    /** Completes when clients can use an address. */
    private CompletionStage<Void> confirmed(Address address) {
        return inTurn(done -> confirmations.await(address, done));
    }

    @Override
    public CompletionStage<Void> delete(long clusterId, long keepMillis) {
        return surveyBriefly(0)
                .thenApply(survey -> survey.allowingForLag(keepMillis, desk.clock().wallMillis()))
                .thenCompose(millis ->
                        change(
                                new Change.Delete(
                                        clusterId,
                                        desk.keepUntil(millis),
                                        /* isOnlyIfCreating= */ false)));
    }

    private CompletionStage<Survey> surveyBriefly(long clusterId) {
        return inTurn(done -> {
            CompletableFuture<Void> timeout = new CompletableFuture<>();
            var _ =
                    Survey.make(desk.main(), desk.host().peers(), clusterId, timeout)
                            .thenAccept(done::complete);
            desk.turns().after(SURVEY_NANOS, () -> timeout.complete(null));
        });
    }

    @Override
    public CompletionStage<Void> undelete(long clusterId) {
        return surveyBriefly(clusterId)
                .thenCompose(survey -> requireFiles(clusterId, survey))
                .thenCompose(_ -> change(new Change.Undelete(clusterId)))
                .thenCompose(_ -> {
                    Keyspace keyspace = desk.store().get(clusterId);
                    // Both waits begin now, so that they share one time limit.
                    CompletionStage<Void> started = inTurn(done -> awaitStart(clusterId, done));
                    return confirmed(keyspace == null ? Address.NONE : keyspace.address())
                            .thenCompose(_ -> started);
                });
    }

    /** The catalog knows which voters are still members, but not which have lost their files. */
    private CompletionStage<Void> requireFiles(long clusterId, Survey survey) {
        Keyspace keyspace = desk.store().get(clusterId);
        if (keyspace == null || keyspace.isExpired()) {
            return CompletableFuture.completedFuture(null);
        }
        Set<Long> lacking =
                Stream.concat(Stream.of(desk.kept().report(clusterId)), survey.reports().stream())
                        .filter(Report::lacksFiles)
                        .map(Report::memberId)
                        .filter(keyspace.seats()::containsKey)
                        .filter(member -> !keyspace.origin().learners().contains(member))
                        .collect(Collectors.toSet());
        LongPredicate mayRun =
                member ->
                        desk.main().members().members().containsKey(member)
                                && !desk.store().isLeaving(member)
                                && !lacking.contains(member);
        Voters voters = Voters.of(keyspace, mayRun);
        if (lacking.isEmpty() || voters.hasMajority()) {
            return requireResponses(keyspace, survey, mayRun);
        }
        return CompletableFuture.failedStage(
                RefusedException.unmapped(
                        """
                        only %s of the %s voters of keyspace "%s" are still in the cluster and have its files; \
                        create a new one from a backup or from such files, with plinth ctl keyspace create --from SOURCE\
                        """
                                .formatted(voters.able(), voters.all(), keyspace.name())));
    }

    /** A silent voter may have lost its files, so the majority must not depend on it. */
    private CompletionStage<Void> requireResponses(
            Keyspace keyspace, Survey survey, LongPredicate mayRun) {
        LongPredicate responds =
                member ->
                        member == desk.memberId()
                                || survey.reports().stream()
                                        .anyMatch(report -> report.memberId() == member);
        int mayHaveFiles = Voters.of(keyspace, mayRun).able();
        Voters confirmed = Voters.of(keyspace, mayRun.and(responds));
        if (confirmed.able() == mayHaveFiles || confirmed.hasMajority()) {
            return CompletableFuture.completedFuture(null);
        }
        return CompletableFuture.failedStage(
                RefusedException.unmapped(
                        """
                        nothing was changed: most voters of keyspace "%s" must confirm that they have its files, \
                        but %s; try again when they run\
                        """
                                .formatted(
                                        keyspace.name(),
                                        String.join(", and ", survey.silences()))));
    }

    /** Never fails the call, because the keyspace is back whether or not it serves here. */
    private void awaitStart(long clusterId, CompletableFuture<Void> done) {
        Start start = new Start(clusterId, done);
        starts.add(start);
        desk.turns()
                .after(
                        Confirmations.PATIENCE_NANOS,
                        () -> {
                            starts.remove(start);
                            done.complete(null);
                        });
        desk.look().accept(clusterId);
    }

    private boolean isStarting(long clusterId) {
        Keyspace keyspace = desk.store().get(clusterId);
        return keyspace != null
                && keyspace.state() != Keyspace.State.DELETED
                && !desk.kept().serves(clusterId);
    }

    private CompletionStage<Void> change(Change change) {
        return desk.kept()
                .change(change)
                .exceptionallyCompose(failure -> {
                    RefusedException refused = RefusedException.of(failure);
                    return CompletableFuture.failedStage(
                            refused.error() == EtcdError.UNMAPPED
                                    ? refused
                                    : RefusedException.unmapped(
                                            "the main store has not confirmed the change ("
                                                    + text(refused)
                                                    + "); it may still take effect, as the list of keyspaces will show"));
                });
    }

    @Override
    public CompletionStage<Void> repair(long clusterId) {
        return inTurn(done -> {
            Keyspace keyspace = desk.store().get(clusterId);
            if (keyspace == null) {
                done.completeExceptionally(
                        RefusedException.unmapped(
                                "no keyspace has the cluster ID " + MemberIds.text(clusterId)));
            } else if (keyspace.state() == Keyspace.State.CREATING
                    && keyspace.founderId() == desk.memberId()) {
                done.completeExceptionally(
                        RefusedException.unmapped(
                                "this member is still creating the keyspace; wait for that, or delete it"));
            } else {
                tenders.apply(clusterId).requestRepair(done);
                desk.look().accept(clusterId);
            }
        });
    }

    private synchronized <T> CompletionStage<T> inTurn(Consumer<CompletableFuture<T>> call) {
        if (isStopped) {
            return CompletableFuture.failedStage(RefusedException.of(EtcdError.STOPPED));
        }
        CompletableFuture<T> done = new CompletableFuture<>();
        desk.turns().post(() -> call.accept(done));
        // A caller that could cancel it would hand the files to a tender while they are being made.
        return done.minimalCompletionStage();
    }

    /** Whether a call is making files that the catalog does not know yet. */
    boolean isFounding(long clusterId) {
        Creation creation = creations.get(clusterId);
        return creation != null && !creation.isDone() && desk.store().get(clusterId) == null;
    }

    void look(long clusterId) {
        for (Start start : starts) {
            if (start.clusterId() == clusterId && !isStarting(clusterId)) {
                start.done().complete(null);
            }
        }
        Creation creation = creations.get(clusterId);
        if (creation != null) {
            creation.look();
            if (creation.isDone()) {
                creations.remove(clusterId);
            }
        }
    }

    synchronized void refuseCalls() {
        isStopped = true;
    }

    void failCalls() {
        confirmations.failCalls();
        starts.forEach(start -> start.done().complete(null));
        creations.values().forEach(each -> each.fail("the member is stopping; " + each.progress()));
    }

    /** The words that a client would get for a failure. */
    static String text(Throwable failure) {
        RefusedException refused = RefusedException.of(failure);
        return refused.error() == EtcdError.UNMAPPED
                ? String.valueOf(refused.getMessage())
                : refused.error().text();
    }
}
