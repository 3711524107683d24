package dev.plinth.server.statefulset;

import dev.plinth.server.config.InitialCluster;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.observe.Log;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** What stays the same for all members that one process runs, one after the other. */
record Pod(ServerConfig config, PodNames names, Kubernetes kubernetes, Log log) {
    private static final int USUAL_SIZE = 3;

    /** The pods below this ordinal are worth asking. It is a guess if the size is unknown. */
    int span(@Nullable SetSize size) {
        return Math.max(names.own() + 1, size == null ? USUAL_SIZE : size.span());
    }

    /** These pods as a value of {@code --initial-cluster}. */
    InitialCluster initial(IntStream ordinals) {
        Map<String, List<String>> urls = new TreeMap<>();
        ordinals.forEach(ordinal -> urls.put(names.name(ordinal), List.of(names.url(ordinal))));
        return new InitialCluster(urls, new InitialCluster(urls, "").canonicalText());
    }

    /** Why a member of this cluster must not run in this set. */
    String otherCluster(String clusterId, ClusterRecord record) {
        return ("%s has data of cluster %s, but ConfigMap %s names cluster %s; to let this pod join"
                        + " that cluster, delete its volume")
                .formatted(
                        config.identity().dataDir(),
                        clusterId,
                        names.recordName(),
                        record.clusterId());
    }
}
