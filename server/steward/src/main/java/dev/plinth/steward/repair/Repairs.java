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
 * The reconciler for {@code --auto-repair} in a running member. If another member asks for a
 * repair, it removes that member and adds it again. If this member's files are damaged, it restarts
 * this member, and promotes it after the repair. An <em>owed repair</em> is an entry of {@link
 * OwedRepairs}: a member that this one has removed, and must add again.
 */
public final class Repairs implements Reconciler {
    /** The start of the refusal text for a requester that is neither a member nor owed a repair. */
    static final String UNKNOWN_MEMBER_PREFIX = "no member has the peer URLs ";

    /** The body of a request that only asks for the member list, after a linearizable read. */
    static final String LIST_REQUEST = "{\"listOnly\":true}";

    private static final long SURVEY_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    /**
     * The pause before this member asks again after a refused repair. Each attempt stops the member
     * for a while, so the pause doubles with each refusal.
     */
    private static final long PAUSE_AFTER_REFUSAL_NANOS = TimeUnit.MINUTES.toNanos(5);

    private static final int DOUBLINGS_MAX = 8;

    private final Supplier<LocalState> localState;
    private final Supplier<CompletionStage<Void>> probe;
    private final Supplier<CompletionStage<Boolean>> confirmQuorum;
    private final LongPredicate isLeaving;
    private final FoundDamage damage;
    private final RejoinMark rejoinMark;
    private final OwedRepairs owedRepairs;
    private final Log log;
    private final LoggedCondition restartUnsafe;
    private final LoggedCondition restartPostponed;
    private final LoggedCondition cannotMarkDamage;
    private final LoggedCondition cannotDropOwedRepair;
    private final LoggedCondition promotionPending;

    /**
     * For each owed repair, by peer URLs: a probe (an entry without effect) that this member wrote
     * after it last proposed the removal. The future completes when the probe is applied.
     */
    private final Map<List<String>, CompletableFuture<Void>> probesAfterRemoval = new HashMap<>();

    /**
     * The peer URLs whose probe in {@link #probesAfterRemoval} was applied before the present
     * survey.
     */
    private Set<List<String>> urlsWithAppliedProbe = Set.of();

    /**
     * The other members' open requests, and their pending responses. A member has at most one
     * request of each kind, however often it asks.
     */
    private final Map<RepairRules.Request, CompletableFuture<Peers.Response>> requests =
            new ConcurrentSkipListMap<>(Comparator.comparing(RepairRules.Request::toString));

    /**
     * The requests that arrived before the present survey began. The survey has therefore contacted
     * their senders.
     */
    private List<RepairRules.Request> surveyedRequests = List.of();

    /** The request that the last decided step is for. */
    private RepairRules.@Nullable Request currentRequest;

    /**
     * Whether this member's own repair goes before the other members' requests. It is set when a
     * step for a request fails. The other members repeat their requests at once, which would
     * otherwise starve this member's repair. Their repairs may in turn depend on this one.
     */
    private boolean isOwnRepairFirst;

    private boolean wantsPromotion;

    /** The earliest time at which this member restarts for its own repair. */
    private long restartAtNanos;

    private long nextSurveyAtNanos;

    /**
     * @param probe writes an entry, and completes when this member has applied it
     * @param confirmQuorum a linearizable read, from any thread; false if it has failed
     * @param isLeaving whether a member's removal is under way
     * @param rejoinMark is set if this member has started as the result of a repair
     * @param owedRepairs the file of the {@link OwedRepairs}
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
            MarkFile owedRepairs,
            int refusals,
            Log log)
            throws IOException {
        this.localState = localState;
        this.probe = probe;
        this.confirmQuorum = confirmQuorum;
        this.isLeaving = isLeaving;
        this.damage = damage;
        this.rejoinMark = rejoinMark;
        this.owedRepairs = new OwedRepairs(owedRepairs);
        this.log = log;
        this.restartUnsafe =
                damageCondition(
                        "damaged files are not repaired, since the data may be on this disk alone");
        this.restartPostponed = damageCondition("damaged files are not repaired yet");
        this.cannotMarkDamage =
                damageCondition(
                        "damaged files are not repaired yet, since the member cannot be marked for it");
        this.cannotDropOwedRepair =
                new LoggedCondition("cannot note the end of another member's repair", log::warn);
        this.promotionPending =
                new LoggedCondition("the repaired member does not vote yet", log::info);
        this.wantsPromotion = rejoinMark.wasVoter() && !config.steward().isReplica();
        if (!wantsPromotion) {
            rejoinMark.clear();
        }
        long scrubNanos = config.steward().scrubIntervalNanos();
        if (!config.steward().repairsItself()) {
            restartAtNanos = Long.MAX_VALUE;
        } else if (refusals > 0) {
            restartAtNanos =
                    Math.min(
                            PAUSE_AFTER_REFUSAL_NANOS << Math.min(refusals - 1, DOUBLINGS_MAX),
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

    /**
     * Takes a damaged member's request to rejoin with a new member ID, or a {@link #LIST_REQUEST}.
     * Any thread.
     */
    public CompletableFuture<Peers.Response> handleRejoinRequest(String body) {
        if (body.equals(LIST_REQUEST)) {
            return listCurrentMembers();
        }
        List<String> urls = peerUrls(body);
        if (urls.isEmpty()) {
            return refuse(400, "error unmarshalling request");
        }
        // A request must not make this member connect to arbitrary addresses.
        return isKnown(urls, localState.get())
                ? enqueue(new RepairRules.Request(/* isForPromotion= */ false, urls))
                : refuse(503, unknownMemberText(urls));
    }

    private CompletableFuture<Peers.Response> listCurrentMembers() {
        if (localState.get().leaderId() == 0) {
            return refuse(503, Safety.NO_QUORUM);
        }
        return confirmQuorum
                .get()
                .thenApply(hasQuorum ->
                        hasQuorum
                                ? memberListResponse(localState.get())
                                : new Peers.Response(503, Safety.NO_QUORUM))
                .toCompletableFuture();
    }

    /**
     * Takes a request for promotion to voter, which a learner of release 0.3.0 sends. Any thread.
     */
    public CompletableFuture<Peers.Response> handlePromotionRequest(String id) {
        return localState.get().members().stream()
                .filter(known -> Long.toUnsignedString(known.id()).equals(id))
                .findAny()
                .map(learner ->
                        enqueue(
                                new RepairRules.Request(
                                        /* isForPromotion= */ true, learner.peerUrls())))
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
        return owedRepairs.all().contains(urls)
                || RepairRules.findByPeerUrls(here.members(), urls) != null;
    }

    private static String unknownMemberText(List<String> urls) {
        return UNKNOWN_MEMBER_PREFIX + urls;
    }

    private static CompletableFuture<Peers.Response> refuse(int status, String reason) {
        return CompletableFuture.completedFuture(new Peers.Response(status, reason));
    }

    private CompletableFuture<Peers.Response> enqueue(RepairRules.Request request) {
        return requests.computeIfAbsent(request, _ -> new CompletableFuture<>());
    }

    @Override
    public boolean isDue(LocalState here, long now) {
        if (wantsPromotion && here.member(here.selfId()) != null && !here.isLearner()) {
            endOwnRepair();
        }
        return now >= nextSurveyAtNanos
                && (!requests.isEmpty()
                        || wantsPromotion
                        || damage.isKnown()
                        || owedRepairsOfListedMembers(here).findAny().isPresent());
    }

    /** Returns the peer URLs of the owed repairs whose members are in the cluster now. */
    private Stream<List<String>> owedRepairsOfListedMembers(LocalState here) {
        return owedRepairs.all().stream()
                .filter(urls -> {
                    ClusterMember listed = RepairRules.findByPeerUrls(here.members(), urls);
                    // A leaving member will need its repair when its removal is complete.
                    return listed != null && !isLeaving.test(listed.id());
                });
    }

    /**
     * Drops the owed repairs that are done. If a member is in the cluster and no longer reports
     * damage, it has been added again, or was never removed.
     */
    private void dropFinishedRepairs(Survey survey) {
        for (List<String> urls : owedRepairsOfListedMembers(survey.here()).toList()) {
            try {
                if (survey.hasQuorum()
                        && !(survey.reports().at(urls) instanceof Report.Damaged)
                        && confirmRemovalOutcome(urls)) {
                    owedRepairs.remove(urls);
                    probesAfterRemoval.remove(urls);
                }
            } catch (IOException e) {
                cannotDropOwedRepair.setReason(String.valueOf(e.getMessage()));
            }
        }
    }

    /**
     * Returns whether the outcome of the last proposed removal is known. A removal that has timed
     * out may still be in the log, where a linearizable read does not wait for it. Its outcome is
     * known only once a later entry is applied. So this method writes a probe, unless one is under
     * way or applied.
     */
    private boolean confirmRemovalOutcome(List<String> urls) {
        CompletableFuture<Void> lastProbe = probesAfterRemoval.get(urls);
        if (lastProbe == null || lastProbe.isCompletedExceptionally()) {
            probesAfterRemoval.put(urls, probe.get().toCompletableFuture());
        }
        return urlsWithAppliedProbe.contains(urls);
    }

    private void endOwnRepair() {
        try {
            rejoinMark.clear();
        } catch (IOException e) {
            throw new UncheckedIOException("cannot remove the mark of a repair", e);
        }
        wantsPromotion = false;
        promotionPending.setReason("");
        log.info("the repaired member has its vote again");
    }

    @Override
    public CompletionStage<List<String>> prepare(LocalState here, long now) {
        surveyedRequests = List.copyOf(requests.keySet());
        urlsWithAppliedProbe =
                probesAfterRemoval.entrySet().stream()
                        .filter(each -> each.getValue().state() == Future.State.SUCCESS)
                        .map(Map.Entry::getKey)
                        .collect(Collectors.toSet());
        return CompletableFuture.completedStage(
                // A member that this one has removed is in no list of members, so the survey needs
                // its URLs.
                surveyedRequests.stream()
                        .map(RepairRules.Request::urls)
                        .filter(owedRepairs.all()::contains)
                        .flatMap(List::stream)
                        .toList());
    }

    @Override
    public Step decide(Survey survey, long now) {
        currentRequest = null;
        dropFinishedRepairs(survey);
        if (isOwnRepairFirst) {
            Step own = ownStep(survey, now);
            if (!(own instanceof Step.Wait) && new Safety(survey).allows(own)) {
                return own;
            }
        }
        for (RepairRules.Request request : surveyedRequests) {
            Step step = stepOrRespond(request, survey);
            if (step != null) {
                currentRequest = request;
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
        if (damage.isKnown()) {
            return markAndRestartIfSafe(survey, now);
        }
        ClusterMember self = survey.here().member(survey.here().selfId());
        return wantsPromotion && self != null && self.isLearner()
                ? new Step.Promote(self)
                : Step.NOTHING_TO_DO;
    }

    /**
     * Returns the step that a request needs. If there is none, it responds to the request and
     * returns null.
     */
    private @Nullable Step stepOrRespond(RepairRules.Request request, Survey survey) {
        RepairRules rules = new RepairRules(survey);
        if (!rules.isConfirmed(request)) {
            respond(request, 403, "the member at " + request.urls() + " does not ask for this");
            return null;
        }
        Step step =
                isKnown(request.urls(), survey.here())
                        ? rules.decide(request)
                        : new Step.Wait(unknownMemberText(request.urls()));
        String refusal =
                step instanceof Step.Wait(String reason)
                        ? reason
                        : new Safety(survey).objection(step);
        if (refusal == null) {
            try {
                if (step instanceof Step.Remove) {
                    owedRepairs.add(request.urls());
                    probesAfterRemoval.remove(request.urls());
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
        restartUnsafe.setReason(Objects.requireNonNullElse(objection, ""));
        if (objection != null) {
            restartPostponed.setReason("");
            return Step.NOTHING_TO_DO;
        }
        if (now < restartAtNanos) {
            restartPostponed.setReason(
                    restartAtNanos == Long.MAX_VALUE ? "" : "the other members have just refused");
            return Step.NOTHING_TO_DO;
        }
        try {
            damage.writeMark();
            return new Step.Restart();
        } catch (IOException e) {
            // The disk may be full. The damaged files still work, so a later turn tries again.
            cannotMarkDamage.setReason(String.valueOf(e.getMessage()));
            return Step.NOTHING_TO_DO;
        }
    }

    @Override
    public Stream<LoggedCondition> conditions() {
        return damage.isKnown()
                ? Stream.of(restartUnsafe, restartPostponed, cannotMarkDamage)
                : Stream.of(promotionPending);
    }

    @Override
    public void onWait(String reason, long now) {
        if (currentRequest == null && !damage.isKnown()) {
            promotionPending.setReason(wantsPromotion ? reason : "");
        } else if (currentRequest == null && !reason.isEmpty()) {
            restartPostponed.setReason(reason);
        }
        nextSurveyAtNanos = now + SURVEY_PAUSE_NANOS;
    }

    @Override
    public void onKeyspaceObjection(String reason, long now) {
        onWait(reason, now);
        isOwnRepairFirst = currentRequest != null;
        if (currentRequest != null) {
            respond(currentRequest, 503, reason);
        }
    }

    @Override
    public void onStepEnded(Step step, Outcome outcome, LocalState here, long now) {
        RepairRules.Request request = currentRequest;
        isOwnRepairFirst = request != null && !outcome.hasSucceeded();
        // The member is restarting, so do not ask for that again.
        if (step instanceof Step.Restart) {
            restartAtNanos = Long.MAX_VALUE;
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
        nextSurveyAtNanos = now + SURVEY_PAUSE_NANOS;
        if (request != null && outcome.hasSucceeded()) {
            grant(request, here);
        } else if (request != null) {
            respond(request, 503, outcome.text());
        } else if (!outcome.hasSucceeded() && step instanceof Step.Promote) {
            promotionPending.setReason(outcome.text());
        }
    }

    private void grant(RepairRules.Request request, LocalState here) {
        respond(request, memberListResponse(here));
    }

    private static Peers.Response memberListResponse(LocalState here) {
        String clusterId = MemberIds.text(here.ownReport().clusterId());
        return new Peers.Response(200, MemberJson.writeList(here.members()), clusterId);
    }

    private void respond(RepairRules.Request request, int status, String reason) {
        respond(request, new Peers.Response(status, reason));
    }

    private void respond(RepairRules.Request request, Peers.Response response) {
        Objects.requireNonNull(requests.remove(request)).complete(response);
    }
}
