package dev.plinth.tools.backup;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.Failures;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.restore.HistoryChoice;
import dev.plinth.server.backup.restore.HistoryChoice.Candidate;
import dev.plinth.server.observability.SafeText;
import dev.plinth.server.state.cluster.MemberIds;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * Compares the log of a stopped member with the backup of its store, for {@code plinth util
 * recover}. A member that was down or cut off lacks writes that the backup has. The comparison
 * reads only names and labels, so it needs no key.
 *
 * @param mayBeNewer false if the backup is known to have nothing that the log lacks
 * @param text a sentence with the result
 */
public record BackupComparison(boolean mayBeNewer, String text) {
    /**
     * Compares one store.
     *
     * @param store names it in the text, such as "the main store"
     * @param lastIndex where its newest log ends
     */
    public static BackupComparison of(
            Archive archive, String store, long clusterId, long lastIndex) {
        try {
            HistoryChoice choice = new HistoryChoice(archive);
            String id = MemberIds.text(clusterId);
            Candidate successor = restoredSuccessor(choice, id);
            if (successor != null) {
                return new BackupComparison(
                        /* mayBeNewer= */ true,
                        "The backup of %s is newer: a restored cluster has taken this one's place, and has written history %s, up to %s."
                                .formatted(store, successor.name(), successor.last()));
            }
            choice.restrictToClusterId(id);
            List<Candidate> current = choice.currentHistories(choice.named(/* name= */ ""));
            for (Candidate each : current.reversed()) {
                Moment last = each.last();
                if (last.index() > lastIndex) {
                    return new BackupComparison(
                            /* mayBeNewer= */ true,
                            String.format(
                                    Locale.ROOT,
                                    "The backup of %s is newer: history %s has %d more entries, up to %s.",
                                    store,
                                    each.name(),
                                    last.index() - lastIndex,
                                    last));
                }
            }
            return new BackupComparison(
                    /* mayBeNewer= */ false,
                    "The backup of %s has nothing newer; it ends at index %s."
                            .formatted(store, current.getLast().last().index()));
        } catch (IOException e) {
            return new BackupComparison(
                    /* mayBeNewer= */ true,
                    "Cannot compare %s with the backup: %s"
                            .formatted(store, SafeText.of(Failures.text(e).replace("\n ", ""))));
        }
    }

    /**
     * The newest history of a cluster that has replaced the one with this ID; null if there is
     * none. A restore begins another log, so the indexes of the two say nothing about their order.
     */
    private static @Nullable Candidate restoredSuccessor(HistoryChoice choice, String id)
            throws IOException {
        List<Candidate> all = choice.named(/* name= */ "");
        List<Candidate> current = choice.currentHistories(all);
        if (current.stream().anyMatch(each -> each.cluster().equals(id))) {
            return null;
        }
        for (Candidate own : all.reversed()) {
            if (own.cluster().equals(id)) {
                for (Candidate later : choice.descendantsOf(own).reversed()) {
                    if (current.contains(later)) {
                        return later;
                    }
                }
            }
        }
        return null;
    }
}
