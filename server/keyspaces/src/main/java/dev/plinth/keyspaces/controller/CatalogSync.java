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
 * Finds out whether this member's catalog has missed log entries, and sends copies to members that
 * have. A member misses entries while it runs an earlier release, for example. Each catalog counts
 * the entries that it has seen ({@link CatalogStore#serial}), and each entry carries the count of
 * its proposer. So a member that applies an entry with a higher count than its own learns that it
 * is <em>behind</em>.
 *
 * <p>A member proposes its count after its start and after a snapshot. The others also propose
 * their counts whenever a member has started, because a member that has missed all entries runs no
 * controller, and so would not ask.
 */
final class CatalogSync {
    /** How long the other members get, after a check, to say that this member is behind. */
    static final long SETTLE_NANOS = TimeUnit.SECONDS.toNanos(5);

    /**
     * The shortest pause between two requests for a copy, and the longest pause after any other
     * failed step.
     */
    private static final long PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);

    private static final int COPY_REQUESTS_BEFORE_SURVEY = 3;

    private final ControllerState state;
    private final CatalogStore store;
    private final MainStore main;
    private final CatalogPeers peers;
    private final TaskQueue tasks;
    private final Clock clock;
    private final Log log;
    private final Backoff backoff = new Backoff();

    /** Whether a proposal, a survey or a pause is under way. */
    private boolean isBusy;

    private boolean needsCheck = true;
    private boolean isChecked;
    private long checkedNanos;

    /** Whether this member has yet to propose its count, for a member that may be behind. */
    private boolean owesCount;

    /** Whether another member has asked for a copy that this one has yet to propose. */
    private boolean owesCopy;

    private int copyRequests;

    CatalogSync(ControllerState state, CatalogPeers peers, TaskQueue tasks, Clock clock, Log log) {
        this.state = state;
        this.store = state.store();
        this.main = state.main();
        this.peers = peers;
        this.tasks = tasks;
        this.clock = clock;
        this.log = log;
    }

    /**
     * Whether the catalog contains every change on which an earlier process of this member may have
     * acted.
     */
    boolean isCurrent() {
        return isChecked && !store.isBehind();
    }

    /**
     * Whether the catalog is current, and the other members have also had time to say that it is
     * behind.
     */
    boolean isSettled() {
        return isCurrent() && clock.monotonicNanos() - checkedNanos >= SETTLE_NANOS;
    }

    /**
     * Handles the events of one turn of the controller, and starts at most one proposal or survey.
     */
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
            requestCopy();
            return;
        }
        if (copyRequests > 0) {
            copyRequests = 0;
            log.info("the list of keyspaces is complete again");
        }
        if (owesCopy) {
            // A failure needs no retry, because a member that still needs the copy asks again.
            owesCopy = false;
            await(
                    main.propose(encodeCopy(/* isBest= */ false)),
                    /* done= */ () -> {},
                    /* failed= */ () -> {});
        } else if (needsCheck) {
            check();
        } else if (owesCount && store.serial() > 0) {
            owesCount = false;
            await(proposeCount(CatalogChange.Wish.NOTHING), () -> {}, () -> owesCount = true);
        }
    }

    /**
     * Proposes this member's count, and asks the members that have a higher one to propose theirs.
     */
    private void check() {
        needsCheck = false;
        // If the cluster has never had a keyspace, only catch up, so that its log gets no entry of
        // the catalog.
        boolean isNew = store.serial() == 0;
        owesCount = false;
        await(
                isNew ? main.catchUp() : proposeCount(CatalogChange.Wish.COMPARISON),
                () -> {
                    // If a snapshot has replaced the catalog meanwhile, another check is needed.
                    isChecked = !needsCheck;
                    checkedNanos = clock.monotonicNanos();
                },
                () -> needsCheck = true);
    }

    /**
     * Asks for a copy of the catalog. Every fourth time, it checks instead whether any member has a
     * more complete one.
     */
    private void requestCopy() {
        if (copyRequests++ == 0) {
            log.warn("this member has missed changes of the list of keyspaces; asking for a copy");
            // Let the listeners see that this member is behind. No replica has changed.
            state.announce(Set.of());
        }
        isBusy = true;
        CompletionStage<Void> asked =
                copyRequests % (COPY_REQUESTS_BEFORE_SURVEY + 1) == 0
                        ? CatalogSurvey.make(main, peers, /* clusterId= */ 0)
                                .thenAccept(survey -> tasks.post(() -> offerIfBest(survey)))
                        : proposeCount(CatalogChange.Wish.COPY);
        Runnable pause =
                () -> tasks.after(Math.max(PAUSE_NANOS, backoff.next()), () -> isBusy = false);
        tasks.then(asked, _ -> pause.run(), _ -> pause.run());
    }

    /**
     * Proposes that all members adopt this member's catalog, if all have responded and none has
     * seen more entries. The members that had the missing changes may have left the cluster.
     */
    private void offerIfBest(CatalogSurvey survey) {
        long serial = store.serial();
        if (store.isBehind()
                && survey.silences().isEmpty()
                && survey.reports().stream().allMatch(report -> report.serial() <= serial)) {
            log.warn("no member has the missed changes of the list of keyspaces; they are lost");
            var _ = main.propose(encodeCopy(/* isBest= */ true));
        }
    }

    private CompletionStage<Void> proposeCount(CatalogChange.Wish wish) {
        return main.propose(store.encode(new CatalogChange.Compare(wish)));
    }

    private ByteString encodeCopy(boolean isBest) {
        try {
            return store.encodeCopy(isBest);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Starts nothing else until the stage has completed, and then runs {@code done}, or runs {@code
     * failed} and pauses.
     */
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
                    tasks.after(Math.min(PAUSE_NANOS, backoff.next()), () -> isBusy = false);
                });
    }
}
