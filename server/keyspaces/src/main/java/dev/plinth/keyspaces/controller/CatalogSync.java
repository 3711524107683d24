package dev.plinth.keyspaces.controller;

import com.google.protobuf.ByteString;
import dev.plinth.keyspaces.catalog.CatalogChange;
import dev.plinth.keyspaces.catalog.CatalogStore;
import dev.plinth.server.observability.Log;
import dev.plinth.walio.io.Clock;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;

/**
 * Finds out whether this member's catalog has missed entries, and sends copies to members that
 * have. {@link CatalogStore} explains how counts of entries show that. A member compares its count
 * with those of the others after its start and after a snapshot. The others also propose their
 * counts whenever a member has started, because a member that has missed all entries runs no
 * controller, and so would not ask.
 */
final class CatalogSync {
    /** Time for the others to say that this member is behind. */
    static final long SETTLE_NANOS = TimeUnit.SECONDS.toNanos(5);

    private static final long COPY_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final int WISHES_BEFORE_SURVEY = 3;

    private final ControllerState state;
    private final CatalogStore store;
    private final MainStore main;
    private final CatalogPeers peers;
    private final TaskQueue tasks;
    private final Clock clock;
    private final Log log;
    private final Backoff backoff = new Backoff();
    private boolean isBusy;
    private boolean needsCheck = true;
    private boolean isChecked;
    private long checkedNanos;
    private boolean owesCount;
    private boolean owesCopy;
    private int wishes;

    CatalogSync(ControllerState state, CatalogPeers peers, TaskQueue tasks, Clock clock, Log log) {
        this.state = state;
        this.store = state.store();
        this.main = state.main();
        this.peers = peers;
        this.tasks = tasks;
        this.clock = clock;
        this.log = log;
    }

    /** Whether the catalog has all that this member's earlier processes have ever acted on. */
    boolean isCurrent() {
        return isChecked && !store.isBehind();
    }

    /** Whether the others have had time to object, too. */
    boolean isSettled() {
        return isCurrent() && clock.monotonicNanos() - checkedNanos >= SETTLE_NANOS;
    }

    void turn(Set<ControllerEvents.Kind> events) {
        if (events.contains(ControllerEvents.Kind.REPLACED)) {
            needsCheck = true;
            isChecked = false;
        }
        owesCount |=
                events.contains(ControllerEvents.Kind.MEMBERS)
                        || events.contains(ControllerEvents.Kind.COMPARISON_WANTED);
        owesCopy |= events.contains(ControllerEvents.Kind.COPY_WANTED);
        if (isBusy) {
            return;
        }
        if (store.isBehind()) {
            wish();
            return;
        }
        if (wishes > 0) {
            wishes = 0;
            log.info("the list of keyspaces is complete again");
        }
        if (owesCopy) {
            // A failure needs no retry, because a member that still needs the copy asks again.
            owesCopy = false;
            await(main.propose(copy(false)), () -> {}, () -> {});
        } else if (needsCheck) {
            check();
        } else if (owesCount && store.serial() > 0) {
            owesCount = false;
            await(compare(CatalogChange.Wish.NOTHING), () -> {}, () -> owesCount = true);
        }
    }

    /** Asks the other members to object if they have applied more entries than this one. */
    private void check() {
        needsCheck = false;
        // A cluster that has never had a keyspace gets no entry.
        boolean isNew = store.serial() == 0;
        owesCount = false;
        await(
                isNew ? main.catchUp() : compare(CatalogChange.Wish.COMPARISON),
                () -> {
                    isChecked = !needsCheck;
                    checkedNanos = clock.monotonicNanos();
                },
                () -> needsCheck = true);
    }

    /**
     * Asks for a copy of the catalog. Every fourth time, it checks instead whether any member has a
     * better one.
     */
    private void wish() {
        if (wishes++ == 0) {
            log.warn("this member has missed changes of the list of keyspaces; asking for a copy");
            state.announce(Set.of());
        }
        isBusy = true;
        CompletionStage<Void> asked =
                wishes % (WISHES_BEFORE_SURVEY + 1) == 0
                        ? CatalogSurvey.make(main, peers, 0)
                                .thenAccept(survey -> tasks.post(() -> offerIfBest(survey)))
                        : compare(CatalogChange.Wish.COPY);
        Runnable pause =
                () -> tasks.after(Math.max(COPY_NANOS, backoff.next()), () -> isBusy = false);
        tasks.then(asked, _ -> pause.run(), _ -> pause.run());
    }

    /**
     * Proposes this member's catalog for all, if no member has applied more entries. The members
     * that had the missing changes may have left the cluster.
     */
    private void offerIfBest(CatalogSurvey survey) {
        long serial = store.serial();
        if (store.isBehind()
                && survey.silences().isEmpty()
                && survey.reports().stream().allMatch(report -> report.serial() <= serial)) {
            log.warn("no member has the missed changes of the list of keyspaces; they are lost");
            var _ = main.propose(copy(true));
        }
    }

    private CompletionStage<Void> compare(CatalogChange.Wish wish) {
        return main.propose(store.encode(new CatalogChange.Compare(wish)));
    }

    private ByteString copy(boolean isBest) {
        try {
            return store.encodeCopy(isBest);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void await(CompletionStage<Void> stage, Runnable done, Runnable failed) {
        isBusy = true;
        tasks.then(
                stage,
                _ -> {
                    backoff.reset();
                    isBusy = false;
                    done.run();
                },
                _ -> {
                    failed.run();
                    // The quorum may be back at any moment, and new replicas wait for this.
                    tasks.after(Math.min(COPY_NANOS, backoff.next()), () -> isBusy = false);
                });
    }
}
