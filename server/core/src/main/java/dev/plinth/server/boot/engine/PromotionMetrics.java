package dev.plinth.server.boot.engine;

import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.observability.Counter;
import dev.plinth.server.observability.Labeled;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.replication.reconfiguration.ClusterOperations;
import dev.plinth.server.state.result.RefusedException;

/** Counts the learners that this member has promoted as the leader, or refused to promote. */
public final class PromotionMetrics implements ClusterOperations.PromotionListener {
    private final Counter promotions;
    private final Labeled<Counter> failures;

    public PromotionMetrics(Metrics metrics) {
        promotions =
                metrics.counter(
                        "etcd_server_learner_promote_successes",
                        "The total number of successful learner promotions while this"
                                + " member is leader.");
        failures =
                metrics.counters(
                        "etcd_server_learner_promote_failures",
                        "The total number of failed learner promotions (likely learner not"
                                + " ready) while this member is leader.",
                        "Reason");
    }

    @Override
    public void promoted() {
        promotions.increment();
    }

    @Override
    public void refused(RefusedException reason) {
        failures.with(ErrorMapping.text(reason)).increment();
    }
}
