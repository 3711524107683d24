package dev.plinth.server.autopilot;

import dev.plinth.server.config.GoDuration;
import dev.plinth.server.observe.Counter;
import dev.plinth.server.observe.Gauge;
import dev.plinth.server.observe.Labeled;
import dev.plinth.server.observe.Log;
import dev.plinth.server.observe.Metrics;
import org.jspecify.annotations.Nullable;

/** Logs and counts what the autopilot does. One thread. */
final class Logbook {
    private final Log log;
    private final Labeled<Counter> actions;
    private final Labeled<Counter> failures;
    private final Counter warnings;
    private final Gauge waiting;

    /** The last logged reason to wait, so that it is not logged in every interval. */
    private @Nullable String trouble;

    Logbook(Metrics metrics, Log log) {
        this.log = log;
        actions =
                metrics.counters(
                        "plinth_autopilot_actions_total",
                        "Actions that this member's autopilot has completed.",
                        "action");
        failures =
                metrics.counters(
                        "plinth_autopilot_failures_total",
                        "Actions of this member's autopilot that have failed.",
                        "action");
        warnings =
                metrics.counter(
                        "plinth_autopilot_quota_warnings_total",
                        "Warnings that the data is close to the quota.");
        waiting =
                metrics.gauge(
                        "plinth_autopilot_waiting",
                        "1 if the autopilot holds back an action because the cluster is not"
                                + " healthy.");
        for (Action action : Action.values()) {
            // A rate needs the series before its first event.
            var _ = actions.with(action.word());
            var _ = failures.with(action.word());
        }
    }

    void began(Chore.Step step) {
        log.info("autopilot acts", "action", step.action().word(), "reason", step.reason());
    }

    void completed(Chore.Step step, String result, long nanos) {
        actions.with(step.action().word()).increment();
        Object[] fields = {
            "action", step.action().word(), "result", result, "took", GoDuration.format(nanos)
        };
        if (step.action() == Action.LIST_PREFIXES) {
            // Whoever sees the warning must also see this.
            log.warn("autopilot has acted", fields);
        } else {
            log.info("autopilot has acted", fields);
        }
    }

    void failed(Chore.Step step, String error) {
        failures.with(step.action().word()).increment();
        log.warn("autopilot failed to act", "action", step.action().word(), "error", error);
    }

    /** The member has started from a repair, which has logged its own reason. */
    void repaired() {
        actions.with(Action.REPAIR.word()).increment();
    }

    void waits(Chore.Step step, String why) {
        waiting.set(1);
        if (!why.equals(trouble)) {
            trouble = why;
            log.warn(
                    "autopilot waits for a healthy cluster",
                    "action",
                    step.action().word(),
                    "reason",
                    why);
        }
    }

    void waitsNoMore() {
        waiting.set(0);
        trouble = null;
    }

    void closeToQuota(String reason) {
        warnings.increment();
        log.warn(
                "the database is close to its quota",
                "reason",
                reason,
                "remedy",
                "delete keys or compact the history (plinth ctl du shows both), or raise"
                        + " --quota-backend-bytes at all members");
    }
}
