package dev.plinth.steward.repair;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.cluster.MemberJson;
import dev.plinth.server.state.storage.MarkFile;
import dev.plinth.server.state.storage.RejoinMark;
import dev.plinth.steward.rules.LoggedCondition;
import dev.plinth.steward.rules.Reconciler;
import dev.plinth.steward.rules.Safety;
import dev.plinth.steward.rules.Step;
import dev.plinth.steward.survey.LocalState;
import dev.plinth.steward.survey.Peers;
import dev.plinth.steward.survey.Report;
import dev.plinth.steward.survey.Survey;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.LongPredicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The reconciler for {@code --auto-repair} in a running member. It removes and adds again the other
 * members that ask for a repair. It restarts this member if its own files are damaged, and gets its
 * vote back after its own repair. A <em>debt</em> is an entry of {@link OwedRepairs}: a member that
 * this one has removed, and must add again.
 */
public final class Repairs implements Reconciler {
    /** Begins the refusal for a process that is no member, and that this one has not removed. */
    static final String UNKNOWN = "no member has the peer URLs ";

    /** Asks for no repair, but for the members as a quorum confirms them. */
    static final String LIST_REQUEST = "{\"listOnly\":true}";

    private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    /**
     * The pause before this member asks again after a refused repair. Each attempt stops the member
     * for a while, so the pause doubles with each refusal.
     */
    private static final long AFTER_REFUSAL_NANOS = TimeUnit.MINUTES.toNanos(5);

    private static final int DOUBLINGS_MAX = 8;

    private final Supplier<LocalState> localState;
    private final Supplier<CompletionStage<Void>> probe;
    private final Supplier<CompletionStage<Boolean>> confirmQuorum;
    private final LongPredicate isLeaving;
    private final FoundDamage damage;
    private final RejoinMark rejoinMark;
    private final OwedRepairs owed;
    private final Log log;
    private final LoggedCondition restartUnsafe;
    private final LoggedCondition restartPostponed;
    private final LoggedCondition cannotMarkDamage;
    private final LoggedCondition cannotDropDebt;
    private final LoggedCondition awaitsVote;

    /**
     * For each debt, by peer URLs: a probe, which is an entry without effect, that this member has
     * written after it last proposed the removal. The future completes when the probe is applied.
     */
    private final Map<List<String>, CompletableFuture<Void>> afterRemoval = new HashMap<>();

    /** The peer URLs whose probe in {@link #afterRemoval} was applied before the present survey. */
    private Set<List<String>> settled = Set.of();

    /**
     * The other members' open requests, and their pending responses. A member has at most one
     * request of each kind, however often it asks.
     */
    private final Map<RepairRules.Request, CompletableFuture<Peers.Response>> requests =
            new ConcurrentSkipListMap<>(Comparator.comparing(RepairRules.Request::toString));

    /**
     * The requests that arrived before the present survey began, so that the survey has asked at
     * their URLs.
     */
    private List<RepairRules.Request> surveyed = List.of();

    /** The request that the last decided step is for. */
    private RepairRules.@Nullable Request served;

    /**
     * Whether this member's own repair comes before the requests, because the last step for a
     * request has failed. The others ask again at once, so its own repair would otherwise wait for
     * ever, although they may depend on it.
     */
    private boolean isOwnTurn;

    private boolean wantsVote;

    /** The earliest time at which this member restarts for its own repair. */
    private long restartAt;

    private long surveyAt;

    /**
     * @param probe writes an entry, and completes when this member has applied it
     * @param confirmQuorum a linearizable read, from any thread; false if it has failed
     * @param isLeaving whether a member's removal is under way
     * @param rejoinMark is set if this member has started as the result of a repair
     * @param owed the file in which the debts are stored
     * @param refusals how often the others have refused to repair the present files
     */
    public Repairs(
            ServerConfig config,
            Supplier<LocalState> localState,
            Supplier<CompletionStage<Void>> probe,
            Supplier<CompletionStage<Boolean>> confirmQuorum,
            LongPredicate isLeaving,
            FoundDamage damage,
            RejoinMark rejoinMark,
            MarkFile owed,
            int refusals,
            Log log)
            throws IOException {
        this.localState = localState;
        this.probe = probe;
        this.confirmQuorum = confirmQuorum;
        this.isLeaving = isLeaving;
        this.damage = damage;
        this.rejoinMark = rejoinMark;
        this.owed = new OwedRepairs(owed);
        this.log = log;
        this.restartUnsafe =
                damageCondition(
                        "damaged files are not repaired, since the data may be on this disk alone");
        this.restartPostponed = damageCondition("damaged files are not repaired yet");
        this.cannotMarkDamage =
                damageCondition(
                        "damaged files are not repaired yet, since the member cannot be marked for it");
        this.cannotDropDebt =
                new LoggedCondition("cannot note the end of another member's repair", log::warn);
        this.awaitsVote = new LoggedCondition("the repaired member does not vote yet", log::info);
        this.wantsVote = rejoinMark.wantsVote() && !config.steward().isReplica();
        if (!wantsVote) {
            rejoinMark.clear();
        }
        long scrubNanos = config.steward().scrubIntervalNanos();
        if (!config.steward().repairsItself()) {
            restartAt = Long.MAX_VALUE;
        } else if (refusals > 0) {
            restartAt =
                    Math.min(
                            AFTER_REFUSAL_NANOS << Math.min(refusals - 1, DOUBLINGS_MAX),
                            scrubNanos > 0 ? scrubNanos : Long.MAX_VALUE);
        }
    }

    /** Creates a condition whose log line names the damage, before the field with the reason. */
    private LoggedCondition damageCondition(String message) {
        return LoggedCondition.forOperator(
                message,
                (text, reasonField) ->
                        log.error(
                                text,
                                "error",
                                String.valueOf(damage.text()),
                                reasonField[0],
                                reasonField[1]));
    }

    /** Takes a request for a new id, or a {@link #LIST_REQUEST}. Any thread. */
    public CompletableFuture<Peers.Response> askForRejoin(String body) {
        if (body.equals(LIST_REQUEST)) {
            return listCurrentMembers();
        }
        List<String> urls = peerUrls(body);
        if (urls.isEmpty()) {
            return refuse(400, "error unmarshalling request");
        }
        // A request must not make this member connect to arbitrary addresses.
        return isKnown(urls, localState.get())
                ? enqueue(new RepairRules.Request(/* isForVote= */ false, urls))
                : refuse(503, unknown(urls));
    }

    private CompletableFuture<Peers.Response> listCurrentMembers() {
        if (localState.get().leaderId() == 0) {
            return refuse(503, Safety.NO_QUORUM);
        }
        return confirmQuorum
                .get()
                .thenApply(hasQuorum ->
                        hasQuorum
                                ? listing(localState.get())
                                : new Peers.Response(503, Safety.NO_QUORUM))
                .toCompletableFuture();
    }

    /** Takes the request of a learner of release 0.3.0 for its vote. Any thread. */
    public CompletableFuture<Peers.Response> askForVote(String id) {
        return localState.get().members().stream()
                .filter(known -> Long.toUnsignedString(known.id()).equals(id))
                .findAny()
                .map(learner ->
                        enqueue(new RepairRules.Request(/* isForVote= */ true, learner.peerUrls())))
                .orElseGet(() -> refuse(404, "member " + id + " not found in cluster"));
    }

    private static List<String> peerUrls(String body) {
        try {
            return JsonParser.parseString(body).getAsJsonObject().get("peerURLs")
                            instanceof JsonArray urls
                    ? urls.asList().stream()
                            .map(JsonElement::getAsString)
                            .distinct()
                            .sorted()
                            .toList()
                    : List.of();
        } catch (JsonParseException | IllegalStateException | UnsupportedOperationException _) {
            return List.of();
        }
    }

    private boolean isKnown(List<String> urls, LocalState here) {
        return owed.all().contains(urls) || RepairRules.find(here.members(), urls) != null;
    }

    private static String unknown(List<String> urls) {
        return UNKNOWN + urls;
    }

    private static CompletableFuture<Peers.Response> refuse(int status, String reason) {
        return CompletableFuture.completedFuture(new Peers.Response(status, reason));
    }

    private CompletableFuture<Peers.Response> enqueue(RepairRules.Request request) {
        return requests.computeIfAbsent(request, _ -> new CompletableFuture<>());
    }

    @Override
    public boolean isDue(LocalState here, long now) {
        if (wantsVote && here.member(here.selfId()) != null && !here.isLearner()) {
            endRepair();
        }
        return now >= surveyAt
                && (!requests.isEmpty()
                        || wantsVote
                        || damage.text() != null
                        || listedDebts(here).findAny().isPresent());
    }

    /** Returns the peer URLs of the debts whose members are in the cluster now. */
    private Stream<List<String>> listedDebts(LocalState here) {
        return owed.all().stream()
                .filter(urls -> {
                    ClusterMember listed = RepairRules.find(here.members(), urls);
                    // A leaving member will need its repair when its removal is complete.
                    return listed != null && !isLeaving.test(listed.id());
                });
    }

    /**
     * Drops the debts that are paid. A member that is listed and no longer asks was added again, or
     * has never been removed.
     */
    private void forgetDebts(Survey survey) {
        for (List<String> urls : listedDebts(survey.here()).toList()) {
            try {
                if (survey.hasQuorum()
                        && !(survey.reports().at(urls) instanceof Report.Damaged)
                        && isSettled(urls)) {
                    owed.remove(urls);
                    afterRemoval.remove(urls);
                }
            } catch (IOException e) {
                cannotDropDebt.because(String.valueOf(e.getMessage()));
            }
        }
    }

    /**
     * Whether the outcome of the last proposed removal is known. Writes a probe to find out, unless
     * one is under way or applied. A removal that has timed out may still be in the log, and a
     * linearizable read passes without it. Only once a later entry is applied has it either taken
     * effect or been dropped.
     */
    private boolean isSettled(List<String> urls) {
        CompletableFuture<Void> later = afterRemoval.get(urls);
        if (later == null || later.isCompletedExceptionally()) {
            afterRemoval.put(urls, probe.get().toCompletableFuture());
        }
        return settled.contains(urls);
    }

    private void endRepair() {
        try {
            rejoinMark.clear();
        } catch (IOException e) {
            throw new UncheckedIOException("cannot remove the mark of a repair", e);
        }
        wantsVote = false;
        awaitsVote.because("");
        log.info("the repaired member has its vote again");
    }

    @Override
    public CompletionStage<List<String>> prepare(LocalState here, long now) {
        surveyed = List.copyOf(requests.keySet());
        settled =
                afterRemoval.entrySet().stream()
                        .filter(each -> each.getValue().state() == Future.State.SUCCESS)
                        .map(Map.Entry::getKey)
                        .collect(Collectors.toSet());
        return CompletableFuture.completedStage(
                // A member that this one has removed is in no list of members, so the survey needs
                // its URLs.
                surveyed.stream()
                        .map(RepairRules.Request::urls)
                        .filter(owed.all()::contains)
                        .flatMap(List::stream)
                        .toList());
    }

    @Override
    public Step decide(Survey survey, long now) {
        served = null;
        forgetDebts(survey);
        if (isOwnTurn) {
            Step own = ownStep(survey, now);
            if (!(own instanceof Step.Wait) && new Safety(survey).allows(own)) {
                return own;
            }
        }
        for (RepairRules.Request request : surveyed) {
            Step step = serve(request, survey);
            if (step != null) {
                served = request;
                return step;
            }
        }
        return ownStep(survey, now);
    }

    /**
     * Returns the step for this member itself: a restart if it is damaged, or its promotion after a
     * repair.
     */
    private Step ownStep(Survey survey, long now) {
        if (damage.text() != null) {
            return markAndRestartIfSafe(survey, now);
        }
        ClusterMember self = survey.here().member(survey.here().selfId());
        return wantsVote && self != null && self.isLearner()
                ? new Step.Promote(self)
                : new Step.Wait("");
    }

    /**
     * Returns the step that a request needs. If there is none, it responds to the request and
     * returns null.
     */
    private @Nullable Step serve(RepairRules.Request request, Survey survey) {
        RepairRules rules = new RepairRules(survey);
        if (!rules.isConfirmed(request)) {
            respond(request, 403, "the member at " + request.urls() + " does not ask for this");
            return null;
        }
        Step step =
                isKnown(request.urls(), survey.here())
                        ? rules.decide(request)
                        : new Step.Wait(unknown(request.urls()));
        String refusal =
                step instanceof Step.Wait(String reason)
                        ? reason
                        : new Safety(survey).objection(step);
        if (refusal == null) {
            try {
                if (step instanceof Step.Remove) {
                    owed.add(request.urls());
                    afterRemoval.remove(request.urls());
                }
                return step;
            } catch (IOException e) {
                refusal = "cannot note the repair: " + e.getMessage();
            }
        }
        // An empty reason means that everything the request asks for is done.
        if (refusal.isEmpty()) {
            grant(request, survey.here());
        } else {
            respond(request, 503, refusal);
        }
        return null;
    }

    private Step markAndRestartIfSafe(Survey survey, long now) {
        String objection = new Safety(survey).objection(new Step.Restart());
        restartUnsafe.because(Objects.requireNonNullElse(objection, ""));
        if (objection != null) {
            restartPostponed.because("");
            return new Step.Wait("");
        }
        if (now < restartAt) {
            restartPostponed.because(
                    restartAt == Long.MAX_VALUE ? "" : "the other members have just refused");
            return new Step.Wait("");
        }
        try {
            damage.mark();
            return new Step.Restart();
        } catch (IOException e) {
            // The disk may be full. The damaged files still work, so a later turn tries again.
            cannotMarkDamage.because(String.valueOf(e.getMessage()));
            return new Step.Wait("");
        }
    }

    @Override
    public Stream<LoggedCondition> conditions() {
        return damage.text() == null
                ? Stream.of(awaitsVote)
                : Stream.of(restartUnsafe, restartPostponed, cannotMarkDamage);
    }

    @Override
    public void waits(String reason, long now) {
        if (served == null && damage.text() == null) {
            awaitsVote.because(wantsVote ? reason : "");
        } else if (served == null && !reason.isEmpty()) {
            restartPostponed.because(reason);
        }
        surveyAt = now + PAUSE_NANOS;
    }

    @Override
    public void refused(String reason, long now) {
        waits(reason, now);
        isOwnTurn = served != null;
        if (served != null) {
            respond(served, 503, reason);
        }
    }

    @Override
    public void ended(Step step, Outcome outcome, LocalState here, long now) {
        RepairRules.Request request = served;
        isOwnTurn = request != null && !outcome.hasSucceeded();
        // The member is restarting, so do not ask for that again.
        if (step instanceof Step.Restart) {
            restartAt = Long.MAX_VALUE;
        }
        if (request != null
                && outcome.hasSucceeded()
                && step instanceof Step.Remove(ClusterMember member, _)) {
            log.warn(
                    "removed a member that has asked for a repair",
                    "removed-member-id",
                    MemberIds.text(member.id()));
            // The request stays open: the next step adds the member again, without a pause.
            return;
        }
        surveyAt = now + PAUSE_NANOS;
        if (request != null && outcome.hasSucceeded()) {
            grant(request, here);
        } else if (request != null) {
            respond(request, 503, outcome.text());
        } else if (!outcome.hasSucceeded() && step instanceof Step.Promote) {
            awaitsVote.because(outcome.text());
        }
    }

    private void grant(RepairRules.Request request, LocalState here) {
        respond(request, listing(here));
    }

    private static Peers.Response listing(LocalState here) {
        String clusterId = MemberIds.text(here.own().clusterId());
        return new Peers.Response(200, MemberJson.writeList(here.members()), clusterId);
    }

    private void respond(RepairRules.Request request, int status, String reason) {
        respond(request, new Peers.Response(status, reason));
    }

    private void respond(RepairRules.Request request, Peers.Response response) {
        Objects.requireNonNull(requests.remove(request)).complete(response);
    }
}
