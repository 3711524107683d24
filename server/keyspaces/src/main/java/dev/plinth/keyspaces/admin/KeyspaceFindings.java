package dev.plinth.keyspaces.admin;

import dev.plinth.keyspaces.admin.ReplicaReport.Role;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.diagnostics.Amounts;
import dev.plinth.server.diagnostics.Diagnosis;
import dev.plinth.server.diagnostics.Diagnosis.Severity;
import dev.plinth.server.diagnostics.RuleEvaluation;
import dev.plinth.server.observability.SafeText;
import java.io.IOException;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * Makes the findings of {@code plinth ctl doctor} about this member's keyspaces. Each kind of
 * problem gets one line, however many keyspaces have it.
 */
record KeyspaceFindings(
        KeyspaceFindings.StrayFiles strayFiles,
        RetainedFiles retainedFiles,
        Certificates certificates) {
    static final String TOPIC = RuleEvaluation.KEYSPACES_TOPIC;

    private static final int NAMES_MAX = 8;
    private static final double FULL_SHARE = 0.95;
    private static final double NEARLY_FULL_SHARE = 0.8;
    private static final String SEE_STATUS = "See plinth ctl keyspace status NAME.";
    private static final String MAKE_ROOM =
            "See plinth ctl du --keyspace NAME. Compact and defragment it, or raise its quota with"
                    + " plinth ctl keyspace update NAME --quota.";

    /** Finds the cluster IDs that have files here, but are not in the catalog. */
    interface StrayFiles {
        List<String> ids() throws IOException;
    }

    private enum ProblemKind {
        TROUBLE(Severity.ERROR, "in trouble", SEE_STATUS),
        LEADERLESS(Severity.ERROR, "without a leader", SEE_STATUS),
        ALARMED(
                Severity.ERROR,
                "with an alarm",
                "See plinth ctl doctor --keyspace NAME. Afterwards, run plinth ctl keyspace disarm NAME."),
        FULL(Severity.ERROR, "at 95 % of the quota", MAKE_ROOM),
        NEARLY_FULL(Severity.WARNING, "at 80 % of the quota", MAKE_ROOM),
        STARTING(Severity.WARNING, "not serving yet", SEE_STATUS);

        private final Severity level;
        private final String text;
        private final String remedy;

        ProblemKind(Severity level, String text, String remedy) {
            this.level = level;
            this.text = text;
            this.remedy = remedy;
        }
    }

    /**
     * Returns the findings about these keyspaces, their files and the peer port.
     *
     * @param replicas this member's replica of each keyspace in {@code entries}, in the same order
     */
    List<Diagnosis> collect(
            Catalog catalog, List<KeyspaceEntry> entries, List<ReplicaReport> replicas) {
        Map<ProblemKind, List<String>> namesByProblem = new EnumMap<>(ProblemKind.class);
        for (int i = 0; i < entries.size(); i++) {
            ReplicaReport replica = replicas.get(i);
            for (ProblemKind kind : problemsOf(entries.get(i), replica)) {
                String detail =
                        switch (kind) {
                            case TROUBLE -> " (" + replica.problems().getFirst() + ")";
                            case ALARMED -> " (" + String.join(", ", replica.alarms()) + ")";
                            default -> "";
                        };
                namesByProblem
                        .computeIfAbsent(kind, _ -> new ArrayList<>())
                        .add(entries.get(i).name() + detail);
            }
        }
        List<Diagnosis> findings = new ArrayList<>();
        namesByProblem.forEach((kind, all) ->
                findings.add(
                        Diagnosis.of(
                                kind.level,
                                TOPIC,
                                kind.text + ": " + joinFirstFew(all),
                                kind.remedy)));
        addFileFindings(catalog, findings);
        if (!entries.isEmpty()) {
            findings.addAll(certificates.peerPortFindings(entries));
            if (namesByProblem.isEmpty()) {
                findings.add(
                        Diagnosis.ok(
                                TOPIC,
                                Amounts.count(entries.size())
                                        + " running, each with a leader; --keyspace NAME examines the history, load and automation of one",
                                0));
            }
        }
        return findings;
    }

    private static List<ProblemKind> problemsOf(KeyspaceEntry entry, ReplicaReport replica) {
        List<ProblemKind> kinds = new ArrayList<>();
        if (!replica.problems().isEmpty()) {
            kinds.add(ProblemKind.TROUBLE);
        } else if (entry.state() == Keyspace.State.CREATING || !replica.isRunning()) {
            kinds.add(ProblemKind.STARTING);
        } else if (replica.leader().isEmpty()) {
            kinds.add(ProblemKind.LEADERLESS);
        } else if (replica.role() == Role.STARTING) {
            kinds.add(ProblemKind.STARTING);
        }
        if (!replica.alarms().isEmpty()) {
            kinds.add(ProblemKind.ALARMED);
        }
        double share =
                replica.quotaBytes() > 0 ? (double) replica.sizeBytes() / replica.quotaBytes() : 0;
        if (share >= NEARLY_FULL_SHARE) {
            kinds.add(share >= FULL_SHARE ? ProblemKind.FULL : ProblemKind.NEARLY_FULL);
        }
        return kinds;
    }

    private void addFileFindings(Catalog catalog, List<Diagnosis> findings) {
        try {
            findings.addAll(retainedFiles.findings(catalog));
            List<String> stray = strayFiles.ids();
            if (!stray.isEmpty()) {
                findings.add(
                        Diagnosis.of(
                                Severity.WARNING,
                                TOPIC,
                                "the catalog does not know the files of these IDs: "
                                        + joinFirstFew(stray),
                                "They are in DATA-DIR/keyspaces/NAME.ID, and nothing deletes them. To use"
                                        + " them: plinth ctl keyspace create NAME --port PORT --from FOLDER. Check the"
                                        + " result before you delete the folder."));
            }
        } catch (IOException e) {
            findings.add(
                    Diagnosis.of(
                            Severity.ERROR,
                            TOPIC,
                            "cannot list their files: "
                                    + SafeText.of(String.valueOf(e.getMessage())),
                            "Check the disk, and the permissions of the data directory."));
        }
    }

    /** Joins the first few names, and says how many more there are. */
    static String joinFirstFew(List<String> all) {
        int more = all.size() - NAMES_MAX;
        return all.stream().limit(NAMES_MAX).map(SafeText::of).collect(Collectors.joining(", "))
                + (more > 0 ? " and " + more + " more" : "");
    }
}
