package dev.plinth.steward.statefulset;

import dev.plinth.steward.rules.Step;
import dev.plinth.steward.survey.Report;
import dev.plinth.steward.survey.Reports;
import dev.plinth.steward.survey.Survey;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * What the Kubernetes API server has said about the cluster's StatefulSets. The rules of this
 * package read it. Its methods only compute answers and steps, and change nothing.
 *
 * <p>The voters run in one StatefulSet. An optional second one runs the cluster's replicas, which
 * are learners that serve clients. A value is null if the API server was not asked for it, or did
 * not respond.
 *
 * @param names the names and URLs of the pods
 * @param size the number of pods in the voters' StatefulSet
 * @param record the content of the cluster's ConfigMap
 * @param replicaPodCount the wanted number of pods in the second StatefulSet
 */
record StatefulSetState(
        PodNames names,
        @Nullable StatefulSetSize size,
        @Nullable ClusterRecord record,
        @Nullable Integer replicaPodCount) {
    private static final int USUAL_SIZE = 3;

    /**
     * The URLs of the other pods that may exist. If the StatefulSet's size is unknown, this guesses
     * it.
     */
    List<String> otherUrls() {
        int podCount =
                Math.max(names.ownNumber() + 1, size == null ? USUAL_SIZE : size.podCountMax());
        return IntStream.concat(IntStream.range(0, podCount), replicaPods())
                .filter(pod -> pod != names.ownNumber())
                .mapToObj(names::url)
                .toList();
    }

    /** The pods that should run a replica, as {@link PodNames} numbers them. */
    IntStream replicaPods() {
        return IntStream.range(0, replicaPodCount == null ? 0 : replicaPodCount)
                .map(PodNames::convertReplicaNumber);
    }

    /** The report of the pod with this number; null if it has not responded. */
    @Nullable Report report(int pod, Reports reports) {
        return reports.byUrl().get(names.url(pod));
    }

    /**
     * Names the other pods that have sent neither a {@link Report.Waiting} nor a {@link
     * Report.Running}.
     *
     * @param podCount the pods from ordinal 0 to below this number are expected to report
     * @return a reason to wait; null if all have reported
     */
    @Nullable String describeSilentPods(int podCount, Reports reports) {
        List<String> silent =
                IntStream.range(0, podCount)
                        .filter(pod -> pod != names.ownNumber())
                        .filter(pod ->
                                !(report(pod, reports) instanceof Report.Waiting
                                        || report(pod, reports) instanceof Report.Running))
                        .mapToObj(names::name)
                        .toList();
        return silent.isEmpty() ? null : "no response from " + String.join(", ", silent);
    }

    /**
     * Returns the step that adds the first of these pods that asks to join; null if none asks.
     *
     * @param podsWithoutMember the numbers of the pods that have no member
     */
    Step.@Nullable AddLearner stepToAdd(List<Integer> podsWithoutMember, Survey survey) {
        for (int pod : podsWithoutMember) {
            long id =
                    switch (report(pod, survey.reports())) {
                        case Report.Waiting waiting -> waiting.wantedId();
                        // Add a damaged pod too. Another member has removed it in order to repair
                        // it. That member would add it again, but may be gone.
                        case Report.Damaged damaged -> damaged.wantedId();
                        case null, default -> 0;
                    };
            if (id != 0 && !survey.here().ownReport().removedIds().contains(id)) {
                return new Step.AddLearner(id, List.of(names.url(pod)));
            }
        }
        return null;
    }

    /**
     * Returns the step to take if none of these pods asks to join. Its reason names the first one.
     */
    Step.Wait stepToWaitFor(List<Integer> podsWithoutMember) {
        return new Step.Wait(
                podsWithoutMember.isEmpty()
                        ? ""
                        : names.name(podsWithoutMember.getFirst()) + " has not asked to join");
    }
}
