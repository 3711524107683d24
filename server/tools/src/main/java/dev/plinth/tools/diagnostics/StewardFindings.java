package dev.plinth.tools.diagnostics;

import dev.plinth.server.diagnostics.Diagnosis;
import dev.plinth.server.diagnostics.Diagnosis.Severity;
import dev.plinth.server.observability.SafeText;
import dev.plinth.steward.survey.AutopilotStatus;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The findings of {@code plinth ctl doctor} about a member's steward, the controller that repairs
 * members and runs the autopilot. They say which of its actions are waiting, and why.
 */
final class StewardFindings {
    private static final String TOPIC = "automation";

    private static final String NEEDS_OPERATOR_PREFIX =
            AutopilotStatus.WAITS + AutopilotStatus.NEEDS_OPERATOR;

    private StewardFindings() {}

    /**
     * Returns the findings about one member, from the notes in its steward's status. Only a wait
     * that needs the operator is a warning, which changes the exit code. Other waits are normal:
     * every scale-up or promotion waits for a while.
     *
     * @param status null if the member has no steward
     */
    static List<Diagnosis> of(@Nullable AutopilotStatus status, String memberId) {
        if (status == null) {
            return List.of();
        }
        List<Diagnosis> findings = new ArrayList<>();
        for (AutopilotStatus.Member member : status.members()) {
            for (String note : member.id().equals(memberId) ? member.notes() : List.<String>of()) {
                if (note.startsWith(NEEDS_OPERATOR_PREFIX)) {
                    findings.add(
                            Diagnosis.of(
                                    Severity.WARNING,
                                    TOPIC,
                                    SafeText.of(note.substring(NEEDS_OPERATOR_PREFIX.length())),
                                    "Remove that cause. The member then continues by itself."));
                } else if (note.startsWith(AutopilotStatus.WAITS)) {
                    findings.add(noteFinding(note.substring(AutopilotStatus.WAITS.length())));
                    // This note says that the autopilot is postponing an action.
                } else if (note.startsWith(AutopilotStatus.HOLDS_BACK)) {
                    findings.add(noteFinding("the autopilot " + note));
                }
            }
        }
        return findings;
    }

    private static Diagnosis noteFinding(String text) {
        return Diagnosis.of(Severity.NOTE, TOPIC, SafeText.of(text), "");
    }
}
