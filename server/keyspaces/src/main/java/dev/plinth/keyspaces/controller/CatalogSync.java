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
 * Finds out whether this member's catalog of keyspaces has missed log entries, and sends copies to
 * members that have. A member misses entries while it runs an earlier release, for example. Each
 * catalog counts the entries that it has seen. This count is its {@linkplain CatalogStore#serial
 * serial}, and each entry carries the serial of its proposer. So a member that applies an entry
 * with a higher serial than its own learns that it is <em>behind</em>.
 *
 * <p>A member proposes its serial after its start and after a snapshot. That is its <em>check</em>.
 * The others also propose their serials whenever a member has started. This reaches a member that
 * has missed all entries: it runs no keyspace controller, and so makes no check.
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

    /** Whether this member has yet to propose its serial, for a member that may be behind. */
    private boolean mustProposeSerial;

    /** Whether another member has asked for a copy that this one has yet to propose. */
    private boolean mustProposeCopy;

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
     * Whether the check is done, and has not found the catalog behind. The catalog then contains
     * every change on which this member may have acted before its restart.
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
    void runTurn(Set<ControllerEvents.Kind> events) {
        if (events.contains(ControllerEvents.Kind.REPLACED)) {
            needsCheck = true;
            isChecked = false;
        }
        mustProposeSerial |=
                events.contains(ControllerEvents.Kind.MEMBERS)
                        || events.contains(ControllerEvents.Kind.COMPARISON_WANTED);
        mustProposeCopy |= events.contains(ControllerEvents.Kind.COPY_WANTED);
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
        if (mustProposeCopy) {
            // A failure needs no retry, because a member that still needs the copy asks again.
            mustProposeCopy = false;
            stayBusyUntil(
                    main.propose(encodeCopy(/* mustAllAdopt= */ false)),
                    /* done= */ () -> {},
                    /* failed= */ () -> {});
        } else if (needsCheck) {
            checkWhetherBehind();
        } else if (mustProposeSerial && store.serial() > 0) {
            mustProposeSerial = false;
            stayBusyUntil(
                    proposeSerial(CatalogChange.WantedReply.NOTHING),
                    () -> {},
                    () -> mustProposeSerial = true);
        }
    }

    /**
     * Proposes this member's serial, and asks the members that have a higher one to propose theirs.
     */
    private void checkWhetherBehind() {
        needsCheck = false;
        // If the cluster has never had a keyspace, only catch up, so that its log gets no entry of
        // the catalog.
        boolean isNew = store.serial() == 0;
        mustProposeSerial = false;
        stayBusyUntil(
                isNew ? main.catchUp() : proposeSerial(CatalogChange.WantedReply.COMPARISON),
                () -> {
                    // If a snapshot has replaced the catalog meanwhile, another check is needed.
                    isChecked = !needsCheck;
                    checkedNanos = clock.monotonicNanos();
                },
                () -> needsCheck = true);
    }

    /**
     * Asks for a copy of the catalog. Every fourth time, it makes a <em>survey</em> instead: it
     * asks all members for their serials, to see whether any has a more complete catalog.
     */
    private void requestCopy() {
        if (copyRequests++ == 0) {
            log.warn("this member has missed changes of the list of keyspaces; asking for a copy");
            // Let the listeners see that this member is behind. No replica has changed.
            state.notifyListeners(Set.of());
        }
        isBusy = true;
        CompletionStage<Void> asked =
                copyRequests % (COPY_REQUESTS_BEFORE_SURVEY + 1) == 0
                        ? CatalogSurvey.collect(main, peers, /* clusterId= */ 0)
                                .thenAccept(survey ->
                                        tasks.post(() -> proposeCopyIfMostComplete(survey)))
                        : proposeSerial(CatalogChange.WantedReply.COPY);
        Runnable pause =
                () ->
                        tasks.schedule(
                                Math.max(PAUSE_NANOS, backoff.nextPauseNanos()),
                                () -> isBusy = false);
        tasks.onCompletion(asked, _ -> pause.run(), _ -> pause.run());
    }

    /**
     * Proposes that all members adopt this member's catalog, if all have responded and none has
     * seen more entries. The members that had the missing changes may have left the cluster.
     */
    private void proposeCopyIfMostComplete(CatalogSurvey survey) {
        long serial = store.serial();
        if (store.isBehind()
                && survey.silentMembers().isEmpty()
                && survey.reports().stream().allMatch(report -> report.serial() <= serial)) {
            log.warn("no member has the missed changes of the list of keyspaces; they are lost");
            var _ = main.propose(encodeCopy(/* mustAllAdopt= */ true));
        }
    }

    private CompletionStage<Void> proposeSerial(CatalogChange.WantedReply wantedReply) {
        return main.propose(store.encode(new CatalogChange.Compare(wantedReply)));
    }

    private ByteString encodeCopy(boolean mustAllAdopt) {
        try {
            return store.encodeCopy(mustAllAdopt);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Starts nothing else until the stage has completed. On success, runs {@code done}. On failure,
     * runs {@code failed} and pauses.
     */
    private void stayBusyUntil(CompletionStage<Void> stage, Runnable done, Runnable failed) {
        isBusy = true;
        tasks.onCompletion(
                stage,
                _ -> {
                    backoff.reset();
                    isBusy = false;
                    done.run();
                },
                _ -> {
                    failed.run();
                    // Keep the pause short: the quorum may be back at any moment, and new replicas
                    // are waiting.
                    tasks.schedule(
                            Math.min(PAUSE_NANOS, backoff.nextPauseNanos()), () -> isBusy = false);
                });
    }
}
