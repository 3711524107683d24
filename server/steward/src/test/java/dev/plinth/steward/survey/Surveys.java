package dev.plinth.steward.survey;

import dev.plinth.server.state.cluster.ClusterMember;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/** Makes up surveys for the tests of rules. */
public final class Surveys {
    private Surveys() {}

    /** A survey with a quorum, in which the members that have caught up have the asker's index. */
    public static Survey of(
            Report.Running own, Set<Long> connected, Set<Long> caughtUp, Reports reports) {
        LocalState here =
                new LocalState(
                        own,
                        own.commitIndex(),
                        connected.stream().collect(Collectors.toMap(id -> id, _ -> Long.MAX_VALUE)),
                        own.members().stream()
                                .collect(
                                        Collectors.toMap(
                                                ClusterMember::id,
                                                each ->
                                                        caughtUp.contains(each.id())
                                                                ? own.commitIndex()
                                                                : 0)),
                        List.of(),
                        new DatabaseSpace(0, 0, -1),
                        0,
                        false,
                        0,
                        0);
        return new Survey(here, true, own.commitIndex(), reports);
    }
}
