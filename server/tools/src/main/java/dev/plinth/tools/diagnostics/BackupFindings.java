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
 * a voter without the flag leads.
 */
final class BackupFindings {
    private BackupFindings() {}

    /**
     * Returns the warning, if there is one.
     *
     * @param examined the findings of each examined member, by its ID
     */
    static List<Diagnosis> of(List<Member> members, Map<String, MemberFindings> examined) {
        List<String> votersWithoutBackup = new ArrayList<>();
        List<MemberFindings> withBackup = new ArrayList<>();
        for (Member member : members) {
            String id = MemberIds.text(member.getID());
            MemberFindings memberFindings = examined.get(id);
            if (memberFindings != null && !hasFinding(memberFindings, RuleEvaluation.NO_BACKUP)) {
                withBackup.add(memberFindings);
            } else if (memberFindings != null && !member.getIsLearner()) {
                votersWithoutBackup.add(ClusterFindings.memberName(id, members));
            }
        }
        if (votersWithoutBackup.isEmpty() || withBackup.isEmpty()) {
            return List.of();
        }
        // A follower with --backup-url reports BACKUP_BY_LEADER. If every member with that flag is
        // a follower, then none of the examined members makes the backup.
        String names = String.join(", ", votersWithoutBackup.stream().sorted().toList());
        return List.of(
                Diagnosis.of(
                        Severity.WARNING,
                        "backup",
                        withBackup.stream()
                                        .allMatch(memberFindings ->
                                                hasFinding(
                                                        memberFindings,
                                                        RuleEvaluation.BACKUP_BY_LEADER))
                                ? "no examined member makes the backup; --backup-url is missing on "
                                        + names
                                : "the backup stops whenever one of these leads: " + names,
                        "Give all voters that run Plinth the same --backup-url and --backup-key-file."
                                + " etcd does not start with these flags."));
    }

    private static boolean hasFinding(MemberFindings memberFindings, String text) {
        return memberFindings.findings().stream().anyMatch(finding -> finding.text().equals(text));
    }
}
