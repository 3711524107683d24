package dev.plinth.tools.backup;

import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.server.backup.archive.Failures;
import dev.plinth.server.backup.restore.HistoryChoice.Candidate;
import dev.plinth.server.observability.SafeText;
import dev.plinth.server.state.cluster.ClusterMember;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.Set;

/**
 * What the main store's backup shows of the time after a restored state: the rest of its history,
 * and the histories that began later. Reads a history only when it is asked about it.
 */
public final class LaterHistories {
    private final BackupKeyspaces backup;

    /**
     * The histories of each cluster ID, the oldest first, in the order in which these IDs appeared.
     * A lost cluster shares its ID with an empty one that was founded with the same flags.
     */
    private final SequencedMap<String, List<Candidate>> byCluster = new LinkedHashMap<>();

    private final Set<String> relatedClusters;
    private final Map<String, ClusterRows> rowsByHistory = new HashMap<>();
    private boolean hasUnreadableHistory;

    /**
     * Prepares the reading.
     *
     * @param histories those that end after the restored state, the oldest first
     * @param relatedClusters the IDs of the clusters that are known to stem from that state. The
     *     access rules of any other cluster could lock the operator out
     */
    public LaterHistories(
            BackupKeyspaces backup, List<Candidate> histories, Set<String> relatedClusters) {
        this.backup = backup;
        this.relatedClusters = Set.copyOf(relatedClusters);
        for (Candidate each : histories) {
            List<Candidate> own = byCluster.computeIfAbsent(each.cluster(), _ -> new ArrayList<>());
            if (each.first() != null || own.isEmpty()) {
                own.add(each);
            }
        }
    }

    /** The IDs of the clusters that these histories belong to, the oldest first. */
    public List<String> clusters() {
        return List.copyOf(byCluster.keySet());
    }

    /**
     * Returns the last catalog that a related one of the first {@code count} {@link #clusters} has
     * had. It is empty if the backup has no keyspaces, so that their absence costs no second
     * replay.
     */
    public Catalog lastCatalog(int count) throws IOException {
        if (count > 0 && !backup.names().isEmpty()) {
            for (String cluster : clusters().subList(0, count).reversed()) {
                Catalog catalog =
                        relatedClusters.contains(cluster) ? lastCatalogOf(cluster) : Catalog.EMPTY;
                if (!catalog.equals(Catalog.EMPTY)) {
                    return catalog;
                }
            }
        }
        return Catalog.EMPTY;
    }

    /**
     * Whether the backup has keyspaces, and a history that was asked about cannot be read to its
     * end.
     */
    public boolean mayHaveMissedTenants() throws IOException {
        return hasUnreadableHistory && !backup.names().isEmpty();
    }

    /** Whether the member with these peer URLs is known to have run in one of the clusters. */
    public boolean hasRun(String cluster, ClusterMember member) throws IOException {
        List<Candidate> histories = byCluster.get(cluster);
        if (histories == null) {
            return false;
        }
        return rowsOf(histories.getLast()).members().stream()
                .anyMatch(each ->
                        each.peerUrls().equals(member.peerUrls()) && !each.clientUrls().isEmpty());
    }

    private Catalog lastCatalogOf(String cluster) throws IOException {
        for (Candidate history : byCluster.getOrDefault(cluster, List.of()).reversed()) {
            Catalog catalog = rowsOf(history).catalog();
            if (!catalog.equals(Catalog.EMPTY)) {
                return catalog;
            }
        }
        return Catalog.EMPTY;
    }

    private ClusterRows rowsOf(Candidate history) throws IOException {
        ClusterRows rows = rowsByHistory.get(history.name());
        if (rows != null) {
            return rows;
        }
        rows = new ClusterRows();
        FailureTrackingTarget target = new FailureTrackingTarget(backup.target());
        try {
            rows.read(backup.archiveFactory().apply(target), history.history());
        } catch (IOException e) {
            // Damage must not stop the restore of an earlier state, but an outage does.
            target.requireNoFailure();
            hasUnreadableHistory = true;
            backup.console()
                    .error(
                            SafeText.of(
                                    "Warning: cannot read history %s to its end, so the main store may admit clients that were shut out there: %s"
                                            .formatted(history.name(), Failures.text(e))));
        }
        rowsByHistory.put(history.name(), rows);
        return rows;
    }
}
