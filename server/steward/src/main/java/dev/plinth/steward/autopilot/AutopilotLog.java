package dev.plinth.steward.autopilot;

import dev.plinth.server.observability.Counter;
import dev.plinth.server.observability.Gauge;
import dev.plinth.server.observability.Labeled;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.steward.survey.AutopilotStatus;
import dev.plinth.text.GoDuration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;

/**
 * Logs and counts what the autopilot (the member's automatic maintenance) does. It also keeps short
 * <em>notes</em> about that, for the report that the member gives to others. An action is <em>held
 * back</em> if it is due but must wait. Not thread-safe.
 */
final class AutopilotLog {
    private static final String HOLDS_BACK = "autopilot holds back";

    /** Longer notes are cut, because they are part of a report, whose size is limited. */
    private static final int NOTE_LENGTH_MAX = 200;

    private final Log log;
    private final String quotaSetting;
    private final Labeled<Counter> actions;
    private final Labeled<Counter> failures;
    private final Counter warnings;
    private final Gauge waitingGauge;
    private final Gauge pausedGauge;
    private final Labeled<Gauge> heldBackGauges;

    private record HoldReason(String reason, boolean isUnhealthy) {}

    /**
     * Why each action is held back. This is kept so that a reason is only logged when it changes.
     */
    private final Map<Action, HoldReason> holdReasons = new EnumMap<>(Action.class);

    private boolean isPaused;
    private String latestActionNote = "";
    private volatile List<String> notes = List.of();

    /**
     * @param quotaSetting the name of the quota's setting, for messages to the operator
     */
    AutopilotLog(Metrics metrics, Log log, String quotaSetting) {
        this.quotaSetting = quotaSetting;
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
        waitingGauge =
                metrics.gauge(
                        "plinth_autopilot_waiting",
                        "1 if the autopilot holds back an action because the cluster is not"
                                + " healthy.");
        pausedGauge = metrics.gauge("plinth_autopilot_paused", "1 if the autopilot is paused.");
        heldBackGauges =
                metrics.gauges(
                        "plinth_autopilot_held_back",
                        "1 if an action is due and the autopilot holds it back, for any reason.",
                        "action");
        for (Action action : Action.values()) {
            // Create each series now, because Prometheus' rate() misses the first event of a new
            // series.
            var _ = actions.with(action.word());
            var _ = failures.with(action.word());
            var _ = heldBackGauges.with(action.word());
        }
    }

    void began(MaintenanceTask.Act act) {
        clearHold(act.action());
        setLatest("is at work on " + act.action().word() + ": " + act.reason());
        log.info("autopilot acts", "action", act.action().word(), "reason", act.reason());
    }

    void completed(MaintenanceTask.Act act, String result, long nanos) {
        // Leave the result out of the note: it may contain keys, and anybody on the peer port can
        // read the notes.
        setLatest("last action: " + act.action().word());
        actions.with(act.action().word()).increment();
        Object[] fields = {
            "action", act.action().word(), "result", result, "took", GoDuration.format(nanos)
        };
        if (act.action() == Action.LIST_PREFIXES) {
            // The list explains the warning about the quota, so it is logged at the same level.
            log.warn("autopilot has acted", fields);
        } else {
            log.info("autopilot has acted", fields);
        }
    }

    void failed(MaintenanceTask.Act act, String error) {
        setLatest("last action: " + act.action().word() + ", which failed: " + error);
        failures.with(act.action().word()).increment();
        log.warn("autopilot failed to act", "action", act.action().word(), "error", error);
    }

    /**
     * Counts the repair that has led to this start. It is not logged here, because the repair has
     * done that.
     */
    void countRepair() {
        actions.with(Action.REPAIR.word()).increment();
    }

    /** Notes that an action is due, but the cluster is not healthy. */
    void heldByUnhealthyCluster(Action action, String healthProblem) {
        if (recordHoldReason(action, new HoldReason(healthProblem, /* isUnhealthy= */ true))) {
            log.warn(
                    "autopilot waits for a healthy cluster",
                    "action",
                    action.word(),
                    "reason",
                    healthProblem);
        }
    }

    /** Notes that one of an action's own rules forbids it. */
    void heldByOwnRule(Action action, String reason) {
        if (recordHoldReason(action, new HoldReason(reason, /* isUnhealthy= */ false))) {
            log.warn(HOLDS_BACK, "action", action.word(), "reason", reason);
        }
    }

    /** Notes that an action waits for a reason that is no cause for concern. */
    void heldRoutinely(Action action, String reason) {
        if (recordHoldReason(action, new HoldReason(reason, /* isUnhealthy= */ false))) {
            log.info(HOLDS_BACK, "action", action.word(), "reason", reason);
        }
    }

    /** Notes that an action no longer waits, because it begins or is no longer due. */
    void clearHold(Action action) {
        if (holdReasons.remove(action) != null) {
            updateGaugesAndNotes();
        }
    }

    /** Records why an action waits, and returns whether the reason is new. */
    private boolean recordHoldReason(Action action, HoldReason why) {
        boolean isNew = !why.equals(holdReasons.put(action, why));
        if (isNew) {
            updateGaugesAndNotes();
        }
        return isNew;
    }

    void setPaused(boolean isPausedNow) {
        if (isPausedNow != isPaused) {
            isPaused = isPausedNow;
            pausedGauge.set(isPaused ? 1 : 0);
            log.info(isPaused ? "autopilot is paused" : "autopilot is resumed");
        }
    }

    /** Notes on the current or last action, and on the actions that are held back. Any thread. */
    List<String> notes() {
        return notes;
    }

    private void setLatest(String note) {
        latestActionNote = note;
        updateGaugesAndNotes();
    }

    private void updateGaugesAndNotes() {
        waitingGauge.set(holdReasons.values().stream().anyMatch(HoldReason::isUnhealthy) ? 1 : 0);
        List<String> all = new ArrayList<>();
        for (Action action : Action.values()) {
            HoldReason why = holdReasons.get(action);
            heldBackGauges.with(action.word()).set(why == null ? 0 : 1);
            if (why != null) {
                all.add(AutopilotStatus.HOLDS_BACK + action.word() + ": " + why.reason());
            }
        }
        if (!latestActionNote.isEmpty()) {
            all.add(latestActionNote);
        }
        notes =
                all.stream()
                        .map(note -> note.substring(0, Math.min(note.length(), NOTE_LENGTH_MAX)))
                        .toList();
    }

    void warnCloseToQuota(String reason) {
        warnings.increment();
        log.warn(
                "the database is close to its quota",
                "reason",
                reason,
                "remedy",
                "delete keys or compact the history (plinth ctl du shows both), or raise "
                        + quotaSetting);
    }
}
