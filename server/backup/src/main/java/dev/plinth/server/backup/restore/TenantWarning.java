package dev.plinth.server.backup.restore;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.observability.Log;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/**
 * Warns if a member's backup has keyspaces although its cluster has never had any. The cluster was
 * then restored from an older snapshot, or has started empty, and admits the former tenants to its
 * main store.
 */
public final class TenantWarning {
    /** The prefix of the catalog's rows. The module of the keyspaces may be absent. */
    private static final String CATALOG_PREFIX = "plinthCatalog/";

    private static final int NAMES_MAX = 10;

    private TenantWarning() {}

    /**
     * Logs the warning if it applies. Call this once the member has caught up with its cluster. The
     * target may be slow, so another thread lists it.
     */
    public static void check(Archive archive, Backend backend, Log log) {
        if (!hasCatalog(backend)) {
            Thread.ofVirtual().name("backup-tenants").start(() -> warnOfKeyspaces(archive, log));
        }
    }

    private static void warnOfKeyspaces(Archive archive, Log log) {
        try {
            List<String> names = archive.keyspaces();
            if (!names.isEmpty()) {
                log.warn(
                        "the backup has keyspaces that this cluster does not know, so the main"
                                + " store admits their tenants",
                        "keyspaces",
                        names.subList(0, Math.min(names.size(), NAMES_MAX)),
                        "remedy",
                        "run: plinth ctl keyspace update main --client-name NAMES --admit listed;"
                                + " to keep it open, run that with --admit all");
            }
        } catch (IOException | RuntimeException | LinkageError _) {
            // The backup reports the failures of its target, and the member may have stopped.
        }
    }

    private static boolean hasCatalog(Backend backend) {
        List<String> keys = new ArrayList<>();
        backend.forEach(
                SchemaBucket.CLUSTER,
                (key, _) -> keys.add(new String(key, StandardCharsets.UTF_8)));
        return keys.stream().anyMatch(key -> key.startsWith(CATALOG_PREFIX));
    }
}
