package dev.plinth.tools.diagnostics;

import dev.plinth.api.etcdserverpb.Member;
import dev.plinth.server.diagnostics.Diagnosis;
import dev.plinth.server.diagnostics.Diagnosis.Severity;
import dev.plinth.server.diagnostics.MemberFindings;
import dev.plinth.server.diagnostics.RuleEvaluation;
import dev.plinth.server.observability.SafeText;
import dev.plinth.server.replication.member.DiskStatus;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.cluster.Quorum;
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
 * @param level the severity of the worst finding. Findings of the topic {@link
 *     RuleEvaluation#WAY_BACK_TOPIC}, which say whether the cluster could return to etcd, do not
 *     count
 * @param findings the findings, with the worst first
 */
record ClusterFindings(Severity level, List<MergedFinding> findings) {
    /**
     * A finding, with the members that have it.
     *
     * @param members the names of those members; empty if the finding is about the whole cluster,
     *     or its level is OK
     */
    record MergedFinding(
            Severity level, String topic, List<String> members, String text, String remedy) {}

    /**
     * Combines what the members have found, and adds what no member can see alone.
     *
     * @param examined the findings of each examined member, by its ID
     * @param outsideFindings findings about endpoints that could not be examined, and about
     *     differences between members
     */
    static ClusterFindings of(
            List<Member> members,
            Map<String, MemberFindings> examined,
            List<Diagnosis> outsideFindings) {
        Map<Diagnosis, List<String>> membersByFinding = new LinkedHashMap<>();
        for (Diagnosis finding : clusterWideFindings(members, examined, outsideFindings)) {
            membersByFinding.put(finding, new ArrayList<>());
        }
        Set<String> aboutRunningPeers =
                examined.keySet().stream()
                        .map(id -> RuleEvaluation.NO_CONNECTION + memberName(id, members))
                        .collect(Collectors.toSet());
        examined.forEach((id, memberFindings) -> {
            for (Diagnosis finding : memberFindings.findings()) {
                Diagnosis advised =
                        aboutRunningPeers.contains(finding.text())
                                ? forRunningPeer(finding)
                                : finding;
                membersByFinding
                        .computeIfAbsent(advised, _ -> new ArrayList<>())
                        .add(memberName(id, members));
            }
        });
        // Among findings of one level and topic, the one with the larger measured value is worse.
        List<Diagnosis> ordered =
                membersByFinding.keySet().stream()
                        .sorted(
                                RuleEvaluation.worstFirst()
                                        .thenComparingDouble(finding -> -finding.figure()))
                        .toList();
        Set<String> mentionedTopics = new HashSet<>();
        List<MergedFinding> shown = new ArrayList<>();
        for (Diagnosis finding : ordered) {
            boolean isFirstOfTopic = mentionedTopics.add(finding.topic());
            // Show an OK finding only if its topic has no line yet. The worst finding comes first,
            // so an OK line shows the values of the worst member.
            if (isFirstOfTopic || finding.level() != Severity.OK) {
                List<String> names =
                        finding.level() == Severity.OK
                                ? List.of()
                                : Objects.requireNonNull(membersByFinding.get(finding)).stream()
                                        .sorted()
                                        .toList();
                shown.add(
                        new MergedFinding(
                                finding.level(),
                                finding.topic(),
                                names,
                                finding.text(),
                                finding.remedy()));
            }
        }
        // The topic "members" always has a finding, so orElseThrow() cannot fail.
        MergedFinding worst =
                shown.stream()
                        .filter(finding -> !finding.topic().equals(RuleEvaluation.WAY_BACK_TOPIC))
                        .findFirst()
                        .orElseThrow();
        return new ClusterFindings(worst.level(), shown);
    }

    /** A member cannot know that a peer without a connection runs, and advises starting it. */
    private static Diagnosis forRunningPeer(Diagnosis finding) {
        return Diagnosis.of(
                finding.level(),
                finding.topic(),
                finding.text(),
                "Both members run. Check that the --listen-peer-urls of each fit its peer URL, and check the firewall and the peer certificates.");
    }

    /** Returns a member's name, escaped for printing, or its ID if it has no name. */
    static String memberName(String id, List<Member> members) {
        return members.stream()
                .filter(member ->
                        MemberIds.text(member.getID()).equals(id) && !member.getName().isEmpty())
                .map(member -> SafeText.of(member.getName()))
                .findFirst()
                .orElse(id);
    }

    private static List<Diagnosis> clusterWideFindings(
            List<Member> members,
            Map<String, MemberFindings> examined,
            List<Diagnosis> outsideFindings) {
        List<Diagnosis> findings = new ArrayList<>(outsideFindings);
        findings.addAll(BackupFindings.of(members, examined));
        long voters = members.stream().filter(member -> !member.getIsLearner()).count();
        long stalledVoters =
                members.stream()
                        .filter(member -> !member.getIsLearner())
                        .map(member -> examined.get(MemberIds.text(member.getID())))
                        .filter(each -> each != null && each.hasStalledDisk())
                        .count();
        // Each member knows only of its own disk.
        if (stalledVoters > 1) {
            findings.add(
                    Diagnosis.of(
                            Severity.ERROR,
                            "disk",
                            String.format(
                                    Locale.ROOT,
                                    "the disks of %d of %d voters stall; %s",
                                    stalledVoters,
                                    voters,
                                    DiskStatus.describeSpareVoters(
                                            voters - stalledVoters - Quorum.size((int) voters))),
                            "Look for storage that they share."));
        }
        if (voters > 0 && voters % 2 == 0) {
            findings.add(
                    Diagnosis.of(
                            Severity.NOTE,
                            "members",
                            voters + " voters survive no more failures than " + (voters - 1),
                            "Add a member, or remove one."));
        }
        for (Member member : members) {
            // Suggest a promotion only for a learner that is known not to be a read replica,
            // because replicas are meant to stay learners. A member that was not examined has its
            // own finding.
            MemberFindings memberFindings = examined.get(MemberIds.text(member.getID()));
            if (member.getIsLearner() && memberFindings != null && !memberFindings.isReplica()) {
                findings.add(
                        Diagnosis.of(
                                Severity.NOTE,
                                "members",
                                memberName(MemberIds.text(member.getID()), members)
                                        + " is a learner, and not a replica",
                                "If it is meant to vote: plinth ctl member promote "
                                        + MemberIds.text(member.getID())));
            }
        }
        long replicas = examined.values().stream().filter(MemberFindings::isReplica).count();
        String replicaSuffix =
                replicas == 0
                        ? ""
                        : replicas == 1
                                ? ", 1 of them a replica"
                                : ", " + replicas + " of them replicas";
        findings.add(
                Diagnosis.ok(
                        "members", examined.size() + " examined" + replicaSuffix, /* figure= */ 0));
        Map<String, List<String>> membersByVersion = new TreeMap<>();
        examined.forEach((id, memberFindings) ->
                membersByVersion
                        .computeIfAbsent(memberFindings.version(), _ -> new ArrayList<>())
                        .add(memberName(id, members)));
        if (membersByVersion.size() > 1) {
            findings.add(
                    Diagnosis.of(
                            Severity.WARNING,
                            "versions",
                            membersByVersion.entrySet().stream()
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
            MergedFinding finding = findings.get(i);
            String who =
                    finding.members().isEmpty() ? "" : String.join(", ", finding.members()) + ": ";
            text.append(
                    "%-8s %-13s %s\n"
                            .formatted(
                                    finding.level().name().toLowerCase(Locale.ROOT),
                                    ResultFormat.keepEscaped(finding.topic()),
                                    ResultFormat.keepEscaped(who + finding.text())));
            boolean nextHasSameRemedy =
                    i + 1 < findings.size()
                            && findings.get(i + 1).remedy().equals(finding.remedy());
            if (!finding.remedy().isEmpty() && !nextHasSameRemedy) {
                text.repeat(' ', 9)
                        .append("-> ")
                        .append(ResultFormat.keepEscaped(finding.remedy()))
                        .append('\n');
            }
        }
        return text.toString();
    }
}
