package dev.plinth.tools.diagnostics;

import dev.plinth.server.diagnostics.Diagnosis;
import dev.plinth.server.diagnostics.Diagnosis.Severity;
import dev.plinth.server.observability.SafeText;
import dev.plinth.steward.survey.AutopilotStatus;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The findings of {@code plinth ctl doctor} about a member's steward: which automatic actions it
 * waits with or holds back, and why.
 */
final class StewardFindings {
    private static final String TOPIC = "automation";

    private static final String STUCK = AutopilotStatus.WAITS + AutopilotStatus.NEEDS_OPERATOR;

    private StewardFindings() {}

    /**
     * The findings about one member. Only a wait that needs the operator is a warning, because a
     * warning changes the exit code, and every scale-up or promotion waits for a while.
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
                if (note.startsWith(STUCK)) {
                    findings.add(
                            Diagnosis.of(
                                    Severity.WARNING,
                                    TOPIC,
                                    SafeText.of(note.substring(STUCK.length())),
                                    "Remove that cause. The member then continues by itself."));
                } else if (note.startsWith(AutopilotStatus.WAITS)) {
                    findings.add(note(note.substring(AutopilotStatus.WAITS.length())));
                } else if (note.startsWith(AutopilotStatus.HOLDS_BACK)) {
                    findings.add(note("the autopilot " + note));
                }
            }
        }
        return findings;
    }

    private static Diagnosis note(String text) {
        return Diagnosis.of(Severity.NOTE, TOPIC, SafeText.of(text), "");
    }
}
