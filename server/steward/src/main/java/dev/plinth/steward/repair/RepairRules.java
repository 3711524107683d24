package dev.plinth.steward.repair;

import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.steward.rules.Step;
import dev.plinth.steward.survey.Report;
import dev.plinth.steward.survey.Survey;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Decides on the next step for another member that has asked for a repair: its removal, its
 * addition as a learner, or its promotion. Only a learner of release 0.3.0 asks for its promotion.
 * Later releases promote themselves.
 */
record RepairRules(Survey survey) {
    /**
     * A request for a new member id, or for the promotion of a repaired learner.
     *
     * @param isForPromotion false if the request is for a new id
     * @param urls the peer URLs of the affected member
     */
    record Request(boolean isForPromotion, List<String> urls) {}

    /** The member with exactly these peer URLs; null if there is none. */
    static @Nullable ClusterMember findByPeerUrls(List<ClusterMember> members, List<String> urls) {
        return members.stream()
                .filter(known -> Set.copyOf(known.peerUrls()).equals(Set.copyOf(urls)))
                .findAny()
                .orElse(null);
    }

    /**
     * Whether the affected member's own report asks for the same thing as the request. Anybody can
     * send a request, so the request alone proves nothing.
     */
    boolean isConfirmed(Request request) {
        return switch (survey.reports().at(request.urls())) {
            case Report.Damaged _ -> !request.isForPromotion();
            // A foreign member gives no full report, because it runs etcd or an older release.
            case Report.Foreign foreign -> request.isForPromotion() && foreign.wantsVote();
            case Report.Running running ->
                    request.isForPromotion() && running.hasFlag(Report.Flag.WANTS_VOTE);
            case null, default -> false;
        };
    }

    /**
     * The next step for a confirmed request. If the member already has its new id, that is {@link
     * Step#NOTHING_TO_DO}.
     */
    Step decide(Request request) {
        ClusterMember listed = findByPeerUrls(survey.here().members(), request.urls());
        // A confirmed request that does not come from a damaged member is for a promotion.
        if (!(survey.reports().at(request.urls()) instanceof Report.Damaged(long wantedId))) {
            return listed != null && listed.isLearner() && survey.here().ownReport().isLeader()
                    ? new Step.Promote(listed)
                    : new Step.Wait("only the leader promotes a learner");
        }
        if (listed == null) {
            return new Step.AddLearner(wantedId, request.urls());
        }
        // The listed member is either the replacement already, or still the damaged one. Release
        // 0.3.0 sends 0 as the wanted id, and takes any learner that has never started, and so has
        // no name. That needs a quorum, because an outdated list could lack the name.
        boolean isUnstartedLearner =
                survey.hasQuorum() && listed.isLearner() && listed.name().isEmpty();
        return (wantedId == 0 ? isUnstartedLearner : listed.id() == wantedId)
                ? Step.NOTHING_TO_DO
                : new Step.Remove(listed, "its files are damaged");
    }
}
