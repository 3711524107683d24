package dev.plinth.tools.util;

import dev.plinth.server.observability.SafeText;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.cluster.Quorum;
import dev.plinth.tools.backup.MissingKeyspaces;
import dev.plinth.tools.print.Table;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Writes the advice of {@code plinth util recover}: which of a cluster's surviving data directories
 * is the newest, what may be lost, and what to do.
 *
 * <p>An acknowledged write is in the logs of a majority of the voters. So unless the missing voters
 * are a majority themselves, one of the surviving directories has it. As in an election, the newest
 * log is the one with the highest last term, and among those the longest. It has every committed
 * entry that any of the others has.
 */
final class RecoveryAdvice {
    static final Comparator<Survivor> OLDEST_FIRST =
            Comparator.comparingLong(Survivor::lastTerm)
                    .thenComparingLong(Survivor::lastIndex)
                    .thenComparing(each -> !each.hasIncompleteLog())
                    .thenComparingLong(Survivor::commitIndex);

    private static final String NO_REPLICA =
            "No intact replica is left of %s. Afterwards, use plinth ctl keyspace restore with a backup.";

    private final List<Survivor> survivors;
    private final Survivor newest;

    /** The members as known to the survivor with the highest commit index, sorted by name. */
    private final List<ClusterMember> members;

    private final List<ClusterMember> voters;

    /** The voters whose directory has not survived, or has an incomplete log. */
    private final List<ClusterMember> missingVoters;

    private final StringBuilder text = new StringBuilder();
    private int stepCount;

    private RecoveryAdvice(List<Survivor> given) {
        survivors = given.stream().sorted(OLDEST_FIRST.reversed()).toList();
        newest = survivors.getFirst();
        members =
                survivors.stream()
                        .max(Comparator.comparingLong(Survivor::commitIndex))
                        .orElseThrow()
                        .members()
                        .stream()
                        .sorted(Comparator.comparing(RecoveryAdvice::printableName))
                        .toList();
        voters = members.stream().filter(each -> !each.isLearner()).toList();
        missingVoters =
                voters.stream()
                        .filter(voter ->
                                survivors.stream()
                                        .noneMatch(each ->
                                                each.memberId() == voter.id()
                                                        && !each.hasIncompleteLog()))
                        .toList();
    }

    /**
     * Returns the advice for one or more data directories, which belong to the same cluster.
     *
     * @param directoryArguments the arguments that name the directories, for repeating them in a
     *     suggested command
     * @param backupLines how the directories compare with the backup
     */
    static String of(
            List<Survivor> survivors,
            List<KeyspaceSurvivors.Group> keyspaces,
            List<String> directoryArguments,
            List<String> backupLines) {
        RecoveryAdvice advice = new RecoveryAdvice(survivors);
        advice.appendComparison(backupLines);
        if (advice.hasQuorum()) {
            advice.appendRestartSteps(keyspaces);
        } else {
            advice.appendLoss();
            // The steps include --collect-keyspaces only if a keyspace is newer in another
            // directory.
            advice.appendForceSteps(
                    advice.appendKeyspaceLoss(keyspaces) ? directoryArguments : List.of());
        }
        advice.explainPlaceholders();
        return advice.text.toString();
    }

    /**
     * Returns the advice for folders that are replicas of one keyspace. A member cannot be started
     * on such a folder.
     */
    static String ofReplicas(List<Survivor> replicas, List<String> backupLines) {
        RecoveryAdvice advice = new RecoveryAdvice(replicas);
        advice.appendComparison(backupLines);
        advice.appendLine(
                "These are replicas of a keyspace. Restore it from the newest, or create another one:");
        String walDir = advice.newest.walDir();
        advice.appendCommand(
                "plinth ctl keyspace restore NAME --from "
                        + shellQuoted(advice.newest.dataDir())
                        + (walDir == null ? "" : " --wal-dir " + shellQuoted(walDir)));
        return advice.text.toString();
    }

    /**
     * Returns the directory to start with {@code --force-new-cluster}; null if the directories have
     * a quorum.
     */
    static @Nullable Survivor directoryToForce(List<Survivor> survivors) {
        RecoveryAdvice advice = new RecoveryAdvice(survivors);
        return advice.hasQuorum() ? null : advice.newest;
    }

    private boolean hasQuorum() {
        return voters.size() - missingVoters.size() >= majority();
    }

    private int majority() {
        return Quorum.size(voters.size());
    }

    private void appendComparison(List<String> backupLines) {
        List<List<String>> rows = new ArrayList<>();
        for (Survivor each : survivors) {
            rows.add(
                    List.of(
                            SafeText.of(each.dataDir()),
                            printableName(each.memberId()),
                            role(each),
                            Long.toString(each.lastTerm()),
                            Long.toString(each.lastIndex()),
                            Long.toString(each.commitIndex()),
                            each.logModifiedTime().truncatedTo(ChronoUnit.SECONDS).toString()));
        }
        text.append(
                Table.draw(
                        List.of(
                                "directory",
                                "member",
                                "role",
                                "last term",
                                "last index",
                                "committed",
                                "log written"),
                        rows));
        appendLine("");
        appendLine(
                "The newest is %s, of member %s.",
                SafeText.of(newest.dataDir()), printableName(newest.memberId()));
        backupLines.forEach(line -> appendLine("%s", line));
        appendLine(
                "These directories have the whole logs of %d of %d voters%s.",
                voters.size() - missingVoters.size(),
                voters.size(),
                missingVoters.isEmpty() ? "" : "; missing: " + printableNames(missingVoters));
    }

    private String role(Survivor survivor) {
        String role =
                members.stream()
                        .filter(each -> each.id() == survivor.memberId())
                        .map(each -> each.isLearner() ? "learner" : "voter")
                        .findAny()
                        .orElse("no member");
        return survivor.hasIncompleteLog() ? role + ", log cut short" : role;
    }

    /** Adds the steps for directories that have a quorum, whose members can simply be started. */
    private void appendRestartSteps(List<KeyspaceSurvivors.Group> keyspaces) {
        appendLine("That is a quorum, so nothing is lost and nothing has to be forced.");
        appendLineIfAnyMatch(keyspaces, each -> each.intactReplicas().isEmpty(), NO_REPLICA);
        for (KeyspaceSurvivors.Group each : keyspaces) {
            if (!each.intactReplicas().isEmpty() && !each.hasQuorum()) {
                appendLine(
                        "But keyspace %s has no quorum. Copy %s elsewhere now. Unless it was deleted, restore it later with plinth ctl keyspace restore --from that copy.",
                        each.name(), SafeText.of(each.newest().survivor().dataDir()));
            }
        }
        appendLine("");
        List<ClusterMember> present = new ArrayList<>(voters);
        present.removeAll(missingVoters);
        appendStep("Start %s as usual, each on its own directory.", printableNames(present));
        List<ClusterMember> cluster = new ArrayList<>(members);
        for (ClusterMember lost : missingVoters) {
            appendStep("If %s cannot come back with its data, replace it:", printableName(lost));
            appendCommand(
                    ctlCommand(present.getFirst()) + " member remove " + MemberIds.text(lost.id()));
            cluster.remove(lost);
            appendAddCommands(lost, cluster, present.getFirst());
        }
    }

    /** Adds which writes to the main store may be lost. */
    private void appendLoss() {
        if (missingVoters.size() < majority()) {
            appendLine(
                    "That is no quorum. But every quorum included one of them, so no acknowledged write is lost.");
        } else {
            appendLine(
                    "The missing voters were a quorum by themselves. Whatever they acknowledged after index %d is lost.",
                    newest.lastIndex());
            appendLine(
                    "That is nothing if %s was in touch with them to the end, and its disk kept up. If its disk was stalled, it can lack even writes that it has acknowledged itself.",
                    printableName(newest.memberId()));
            appendLine(
                    "If you can still get one of their directories, run this command again with it.");
        }
        long uncommittedEntries = newest.lastIndex() - newest.commitIndex();
        if (uncommittedEntries > 0) {
            appendLine(
                    "Entries at the end of the log that are not known to be committed: %d. They will take effect, even if their clients got a timeout.",
                    uncommittedEntries);
        }
        appendLine("");
    }

    /**
     * Adds which writes to keyspaces may be lost. Returns whether the newest replica of any
     * keyspace is outside the directory that has the newest main store.
     */
    private boolean appendKeyspaceLoss(List<KeyspaceSurvivors.Group> keyspaces) {
        if (keyspaces.isEmpty()) {
            return false;
        }
        List<KeyspaceSurvivors.Group> intact =
                keyspaces.stream().filter(each -> !each.intactReplicas().isEmpty()).toList();
        List<List<String>> rows = new ArrayList<>();
        for (KeyspaceSurvivors.Group each : intact) {
            Survivor best = each.newest().survivor();
            if (!each.isNewestIn(newest.dataDir())) {
                rows.add(
                        List.of(
                                each.name(),
                                SafeText.of(each.newest().memberDir()),
                                Long.toString(best.lastTerm()),
                                Long.toString(best.lastIndex())));
            }
        }
        appendLine(
                "That was about the main store. Each keyspace has its own log, and %s has the newest replica of %d of %d.",
                SafeText.of(newest.dataDir()), intact.size() - rows.size(), keyspaces.size());
        if (!rows.isEmpty()) {
            text.append(
                    Table.draw(List.of("keyspace", "newest in", "last term", "last index"), rows));
        }
        appendLineIfAnyMatch(keyspaces, each -> each.intactReplicas().isEmpty(), NO_REPLICA);
        appendLineIfAnyMatch(
                intact,
                KeyspaceSurvivors.Group::mayHaveLostWrites,
                "The missing replicas were a quorum in %s, so acknowledged writes may be lost there. Afterwards, restart the clients that watch or cache.");
        appendLine("");
        return !rows.isEmpty();
    }

    /**
     * Adds a line with the names of the matching keyspaces in place of {@code %s}, unless none
     * matches.
     */
    private void appendLineIfAnyMatch(
            List<KeyspaceSurvivors.Group> all,
            Predicate<KeyspaceSurvivors.Group> isIncluded,
            String format) {
        List<String> names =
                all.stream().filter(isIncluded).map(KeyspaceSurvivors.Group::name).toList();
        if (!names.isEmpty()) {
            appendLine(format, MissingKeyspaces.names(names));
        }
    }

    /**
     * Adds the steps that start a new cluster from the newest directory.
     *
     * @param collectArguments the arguments that name the directories, for {@code
     *     --collect-keyspaces}; empty if the newest directory has the newest replica of each
     *     keyspace
     */
    private void appendForceSteps(List<String> collectArguments) {
        ClusterMember firstMember =
                members.stream()
                        .filter(each -> each.id() == newest.memberId())
                        .findAny()
                        .orElse(
                                new ClusterMember(
                                        newest.memberId(),
                                        /* name= */ "",
                                        /* peerUrls= */ List.of(),
                                        /* clientUrls= */ List.of(),
                                        /* isLearner= */ false));
        appendStep(
                "Stop all members, and make sure that none starts on its old directory again: they could form a second cluster.");
        appendStep("Keep a copy:");
        appendCommand(copyCommand(newest.dataDir()));
        String flags = " --data-dir " + shellQuoted(newest.dataDir());
        String walDir = newest.walDir();
        if (walDir != null) {
            appendCommand(copyCommand(walDir));
            flags += " --wal-dir " + shellQuoted(walDir);
        }
        if (!collectArguments.isEmpty()) {
            appendStep(
                    "As the user who owns the files, give it the newest replica of each keyspace:");
            appendCommand(
                    collectArguments.stream()
                            .map(RecoveryAdvice::shellQuoted)
                            .collect(
                                    Collectors.joining(
                                            " ", "plinth util recover ", " --collect-keyspaces")));
        }
        appendStep("Start %s as a cluster of one:", printableName(firstMember));
        appendCommand("plinth server FLAGS" + flags + " --force-new-cluster");
        appendStep(
                "When it is ready, stop it and start it without --force-new-cluster, which would remove the others at every start:");
        appendCommand("plinth server FLAGS" + flags);
        if (missingVoters.size() >= majority()) {
            appendStep(
                    "Restart the clients that watch or cache, such as Kubernetes' API servers: lost revisions will be assigned again.");
        }
        List<ClusterMember> cluster = new ArrayList<>(List.of(firstMember));
        for (ClusterMember other : members) {
            if (other.id() != firstMember.id()) {
                appendStep("Add %s again, without its old files:", printableName(other));
                appendAddCommands(other, cluster, firstMember);
            }
        }
    }

    /**
     * Adds the commands that add a member with an empty directory.
     *
     * @param cluster the members that the cluster has at this step; this method adds {@code member}
     *     to the list
     * @param runningMember the member to which the commands are sent
     */
    private void appendAddCommands(
            ClusterMember member, List<ClusterMember> cluster, ClusterMember runningMember) {
        cluster.add(member);
        String initialCluster =
                cluster.stream()
                        .flatMap(each ->
                                each.peerUrls().stream().map(url -> rawName(each) + "=" + url))
                        .collect(Collectors.joining(","));
        appendCommand(
                "%s member add %s --learner --peer-urls %s"
                        .formatted(
                                ctlCommand(runningMember),
                                shellQuoted(rawName(member)),
                                shellQuoted(String.join(",", member.peerUrls()))));
        appendCommand(
                "plinth server FLAGS --data-dir EMPTY-DIRECTORY%s --initial-cluster-state existing --initial-cluster %s"
                        .formatted(
                                hasWalDirs() ? " --wal-dir EMPTY-WAL-DIRECTORY" : "",
                                shellQuoted(initialCluster)));
        if (!member.isLearner()) {
            appendCommand(ctlCommand(runningMember) + " member promote ID-THAT-ADD-PRINTED");
        }
    }

    private boolean hasWalDirs() {
        return survivors.stream().anyMatch(each -> each.walDir() != null);
    }

    /**
     * Explains the placeholder FLAGS, if a step has it. The directories do not show a member's
     * flags, and several flags can make a step fail.
     */
    private void explainPlaceholders() {
        if (text.indexOf("FLAGS") < 0) {
            return;
        }
        appendLine("");
        appendLine("FLAGS stands for the member's usual flags. Mind these:");
        appendLine(
                "- Leave out --discovery-srv and the other --discovery flags: they conflict with --initial-cluster.");
        appendLine(
                "- Remove the ETCD_ variable of each flag that a step sets: a member refuses to have both.");
        appendLine("- With --config-file, all flags are ignored. Set the same keys in the file.");
        if (!hasWalDirs()) {
            appendLine("- A member that has a --wal-dir needs an empty one when you add it again.");
        }
        appendLine(
                "- With --stateful-set, follow \"Lost volumes\" in docs/operate/helm.md instead.");
        appendLine(
                "If authentication is on, give ctl --user root. Under TLS, it needs --cacert, and perhaps --cert and --key.");
    }

    private static String ctlCommand(ClusterMember runningMember) {
        return "plinth ctl --endpoints "
                + (runningMember.clientUrls().isEmpty()
                        ? "CLIENT-URL"
                        : shellQuoted(runningMember.clientUrls().getFirst()));
    }

    private static String copyCommand(String folder) {
        // Remove final slashes, unless the folder is the root.
        String name = folder.replaceFirst("(?<=.)/+$", "");
        return "cp -a " + shellQuoted(name) + " " + shellQuoted(name + ".before-recovery");
    }

    /** Quotes a word for a shell, and escapes the characters that are not safe in a terminal. */
    private static String shellQuoted(String word) {
        if (word.matches("[A-Za-z0-9_@%+=:,./-]+")) {
            return word;
        }
        String safe = SafeText.of(word);
        return safe.equals(word)
                ? "'" + word.replace("'", "'\\''") + "'"
                : "$'" + safe.replace("'", "\\'") + "'";
    }

    private static String rawName(ClusterMember member) {
        return member.name().isEmpty() ? MemberIds.text(member.id()) : member.name();
    }

    private static String printableName(ClusterMember member) {
        return SafeText.of(rawName(member));
    }

    private String printableName(long id) {
        return members.stream()
                .filter(each -> each.id() == id)
                .map(RecoveryAdvice::printableName)
                .findAny()
                .orElse(MemberIds.text(id));
    }

    private static String printableNames(List<ClusterMember> some) {
        return some.stream().map(RecoveryAdvice::printableName).collect(Collectors.joining(", "));
    }

    @SuppressWarnings("AnnotateFormatMethod") // the annotation's library is not a dependency
    private void appendLine(String format, Object... values) {
        text.append(String.format(Locale.ROOT, format, values)).append('\n');
    }

    private void appendStep(String format, Object... values) {
        text.append(++stepCount).append(". ");
        appendLine(format, values);
    }

    private void appendCommand(String command) {
        text.append("     ").append(command).append('\n');
    }
}
