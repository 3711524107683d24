package dev.plinth.tools.diagnostics;

import dev.plinth.api.etcdserverpb.Member;
import dev.plinth.server.diagnostics.Diagnosis;
import dev.plinth.server.diagnostics.Diagnosis.Severity;
import dev.plinth.server.diagnostics.MemberFindings;
import dev.plinth.server.diagnostics.RuleEvaluation;
import dev.plinth.server.state.cluster.MemberIds;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * A check of {@code plinth ctl doctor} that needs the findings of all members: it warns if only
 * some voters have {@code --backup-url}. The leader makes the backup, so the backup stops whenever
 * one of the others leads.
 */
final class BackupFindings {
    private BackupFindings() {}

    /**
     * Returns the warning, if there is one.
     *
     * @param examined the findings of each examined member, by its ID
     */
    static List<Diagnosis> of(List<Member> members, Map<String, MemberFindings> examined) {
        List<String> without = new ArrayList<>();
        List<MemberFindings> with = new ArrayList<>();
        for (Member member : members) {
            String id = MemberIds.text(member.getID());
            MemberFindings checkup = examined.get(id);
            if (checkup != null && !says(checkup, RuleEvaluation.NO_BACKUP)) {
                with.add(checkup);
            } else if (checkup != null && !member.getIsLearner()) {
                without.add(ClusterFindings.name(id, members));
            }
        }
        if (without.isEmpty() || with.isEmpty()) {
            return List.of();
        }
        String names = String.join(", ", without.stream().sorted().toList());
        return List.of(
                Diagnosis.of(
                        Severity.WARNING,
                        "backup",
                        with.stream()
                                        .allMatch(checkup ->
                                                says(checkup, RuleEvaluation.BACKUP_BY_LEADER))
                                ? "no examined member makes the backup; --backup-url is missing on "
                                        + names
                                : "the backup stops whenever one of these leads: " + names,
                        "Give all voters the same --backup-url and --backup-key-file."));
    }

    private static boolean says(MemberFindings checkup, String text) {
        return checkup.findings().stream().anyMatch(finding -> finding.text().equals(text));
    }
}
