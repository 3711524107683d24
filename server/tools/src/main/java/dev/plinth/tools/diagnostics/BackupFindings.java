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
    private static final String STOPPED = "no examined member makes the backup; ";
    private static final String MAY_STOP = "the backup stops whenever one of these leads: ";

    private BackupFindings() {}

    /**
     * Returns the warnings: at most one about voters that run Plinth, and one about those with
     * etcd.
     *
     * @param examined the findings of each examined member, by its ID
     */
    static List<Diagnosis> of(List<Member> members, Map<String, MemberFindings> examined) {
        List<String> votersWithoutBackup = new ArrayList<>();
        List<String> etcdVoters = new ArrayList<>();
        List<MemberFindings> withBackup = new ArrayList<>();
        for (Member member : members) {
            String id = MemberIds.text(member.getID());
            MemberFindings memberFindings = examined.get(id);
            if (memberFindings != null && !hasFinding(memberFindings, RuleEvaluation.NO_BACKUP)) {
                withBackup.add(memberFindings);
            } else if (memberFindings != null && !member.getIsLearner()) {
                boolean isEtcd =
                        memberFindings.version().startsWith(EndpointFindings.ETCD_VERSION_PREFIX);
                (isEtcd ? etcdVoters : votersWithoutBackup)
                        .add(ClusterFindings.memberName(id, members));
            }
        }
        if (withBackup.isEmpty()) {
            return List.of();
        }
        // A follower with --backup-url reports BACKUP_BY_LEADER. If every member with that flag is
        // a follower, then none of the examined members makes the backup.
        boolean hasStopped =
                withBackup.stream()
                        .allMatch(each -> hasFinding(each, RuleEvaluation.BACKUP_BY_LEADER));
        List<Diagnosis> warnings = new ArrayList<>();
        if (!votersWithoutBackup.isEmpty()) {
            warnings.add(
                    warning(
                            hasStopped ? STOPPED + "--backup-url is missing on " : MAY_STOP,
                            votersWithoutBackup,
                            "Give all voters that run Plinth the same --backup-url and --backup-key-file."
                                    + " etcd does not start with these flags."));
        }
        if (!etcdVoters.isEmpty()) {
            warnings.add(
                    warning(
                            hasStopped ? STOPPED + "etcd runs on " : MAY_STOP,
                            etcdVoters,
                            "etcd makes no continuous backup. Let a Plinth member lead (plinth ctl move-leader), or save snapshots regularly."));
        }
        return warnings;
    }

    private static Diagnosis warning(String text, List<String> names, String remedy) {
        return Diagnosis.of(
                Severity.WARNING,
                "backup",
                text + String.join(", ", names.stream().sorted().toList()),
                remedy);
    }

    private static boolean hasFinding(MemberFindings memberFindings, String text) {
        return memberFindings.findings().stream().anyMatch(finding -> finding.text().equals(text));
    }
}
