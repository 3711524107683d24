package dev.plinth.tools.diagnostics;

import dev.plinth.api.etcdserverpb.Member;
import dev.plinth.server.diagnostics.Diagnosis;
import dev.plinth.server.diagnostics.Diagnosis.Severity;
import dev.plinth.server.diagnostics.MemberFindings;
import dev.plinth.server.diagnostics.RuleEvaluation;
import dev.plinth.server.observability.SafeText;
import dev.plinth.server.state.cluster.MemberIds;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * The result of {@code plinth ctl doctor}: the findings of all members, merged into one list.
 *
 * @param level the severity of the worst finding, apart from those about the way back to etcd
 * @param findings the worst first
 */
record ClusterFindings(Severity level, List<Shared> findings) {
    /**
     * A finding, with the members that have it.
     *
     * @param members their names; empty if it is about the cluster
     */
    record Shared(Severity level, String topic, List<String> members, String text, String remedy) {}

    /**
     * Combines what the members have found, and adds what no member can see alone.
     *
     * @param examined the findings of each examined member, by its ID
     * @param missing findings about endpoints that could not be examined
     */
    static ClusterFindings of(
            List<Member> members, Map<String, MemberFindings> examined, List<Diagnosis> missing) {
        Map<Diagnosis, List<String>> all = new LinkedHashMap<>();
        for (Diagnosis finding : ofCluster(members, examined, missing)) {
            all.put(finding, new ArrayList<>());
        }
        examined.forEach((id, checkup) -> {
            for (Diagnosis finding : checkup.findings()) {
                all.computeIfAbsent(finding, _ -> new ArrayList<>()).add(name(id, members));
            }
        });
        List<Diagnosis> ordered =
                all.keySet().stream()
                        .sorted(
                                RuleEvaluation.worstFirst()
                                        .thenComparingDouble(finding -> -finding.figure()))
                        .toList();
        Set<String> mentioned = new HashSet<>();
        List<Shared> shown = new ArrayList<>();
        for (Diagnosis finding : ordered) {
            boolean isFirst = mentioned.add(finding.topic());
            // A topic that is in order gets one line, with the worst member's figures.
            if (isFirst || finding.level() != Severity.OK) {
                List<String> names =
                        finding.level() == Severity.OK
                                ? List.of()
                                : Objects.requireNonNull(all.get(finding)).stream()
                                        .sorted()
                                        .toList();
                shown.add(
                        new Shared(
                                finding.level(),
                                finding.topic(),
                                names,
                                finding.text(),
                                finding.remedy()));
            }
        }
        Shared worst =
                shown.stream()
                        .filter(finding -> !finding.topic().equals(RuleEvaluation.WAY_BACK))
                        .findFirst()
                        .orElseThrow();
        return new ClusterFindings(worst.level(), shown);
    }

    /** A member's name, or its ID if it has none. Safe to print. */
    static String name(String id, List<Member> members) {
        return members.stream()
                .filter(member ->
                        MemberIds.text(member.getID()).equals(id) && !member.getName().isEmpty())
                .map(member -> SafeText.of(member.getName()))
                .findFirst()
                .orElse(id);
    }

    private static List<Diagnosis> ofCluster(
            List<Member> members, Map<String, MemberFindings> examined, List<Diagnosis> missing) {
        List<Diagnosis> findings = new ArrayList<>(missing);
        findings.addAll(BackupFindings.of(members, examined));
        long voters = members.stream().filter(member -> !member.getIsLearner()).count();
        if (voters > 0 && voters % 2 == 0) {
            findings.add(
                    Diagnosis.of(
                            Severity.NOTE,
                            "members",
                            voters + " voters survive no more failures than " + (voters - 1),
                            "Add a member, or remove one."));
        }
        for (Member member : members) {
            // Skip a learner that was not examined: another finding says so, and it may be a read
            // replica, which is meant to stay a learner.
            MemberFindings checkup = examined.get(MemberIds.text(member.getID()));
            if (member.getIsLearner() && checkup != null && !checkup.isReplica()) {
                findings.add(
                        Diagnosis.of(
                                Severity.NOTE,
                                "members",
                                name(MemberIds.text(member.getID()), members) + " is a learner",
                                "If it is meant to vote: plinth ctl member promote "
                                        + MemberIds.text(member.getID())));
            }
        }
        long replicas = examined.values().stream().filter(MemberFindings::isReplica).count();
        String among =
                replicas == 0
                        ? ""
                        : replicas == 1
                                ? ", 1 of them a replica"
                                : ", " + replicas + " of them replicas";
        findings.add(Diagnosis.fine("members", examined.size() + " examined" + among, 0));
        Map<String, List<String>> versions = new TreeMap<>();
        examined.forEach((id, checkup) ->
                versions.computeIfAbsent(checkup.version(), _ -> new ArrayList<>())
                        .add(name(id, members)));
        if (versions.size() > 1) {
            findings.add(
                    Diagnosis.of(
                            Severity.WARNING,
                            "versions",
                            versions.entrySet().stream()
                                    .map(version ->
                                            SafeText.of(version.getKey())
                                                    + " on "
                                                    + String.join(", ", version.getValue()))
                                    .collect(Collectors.joining("; ")),
                            "Finish the upgrade or the migration: bring all members to one version."));
        }
        return findings;
    }

    /**
     * Formats the findings for people. A remedy that several findings in a row share is printed
     * once.
     */
    String text() {
        StringBuilder text = new StringBuilder();
        for (int i = 0; i < findings.size(); i++) {
            Shared finding = findings.get(i);
            String who =
                    finding.members().isEmpty() ? "" : String.join(", ", finding.members()) + ": ";
            text.append(
                    "%-8s %-13s %s\n"
                            .formatted(
                                    finding.level().name().toLowerCase(Locale.ROOT),
                                    Layout.safe(finding.topic()),
                                    Layout.safe(who + finding.text())));
            boolean isRepeated =
                    i + 1 < findings.size()
                            && findings.get(i + 1).remedy().equals(finding.remedy());
            if (!finding.remedy().isEmpty() && !isRepeated) {
                text.repeat(' ', 9)
                        .append("-> ")
                        .append(Layout.safe(finding.remedy()))
                        .append('\n');
            }
        }
        return text.toString();
    }
}
