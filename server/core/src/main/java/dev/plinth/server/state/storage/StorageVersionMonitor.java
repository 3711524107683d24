package dev.plinth.server.state.storage;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.MetaKeys;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.mvcc.backend.StorageVersion;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.cluster.Membership;
import java.nio.charset.StandardCharsets;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the schema version in the database in line with the cluster version, like etcd since 3.6.
 * Version 3.5 does not have this field, so it is removed for a cluster of that version. The schema
 * itself is the same.
 *
 * <p>The apply loop calls {@link #updateIfChanged}; any thread may call {@link #current}.
 */
public final class StorageVersionMonitor {
    /**
     * The cluster version has this value until the members have agreed on their lowest common
     * version.
     */
    private static final String UNDECIDED = "3.0.0";

    private final Supplier<Backend> backend;
    private final Membership membership;
    private final CompatVersion compat;
    private final Log log;
    private @Nullable String seenClusterVersion;
    private volatile @Nullable StorageVersion current;

    public StorageVersionMonitor(
            Supplier<Backend> backend, Membership membership, CompatVersion compat, Log log) {
        this.backend = backend;
        this.membership = membership;
        this.compat = compat;
        this.log = log;
        this.current = readStoredVersion();
    }

    /** The version stored in the database; null if there is none. */
    public @Nullable StorageVersion current() {
        return current;
    }

    /** Updates the stored version if the cluster version has changed. */
    public void updateIfChanged() {
        String clusterVersion = membership.view().version();
        if (clusterVersion == null
                || clusterVersion.equals(UNDECIDED)
                || clusterVersion.equals(seenClusterVersion)) {
            return;
        }
        seenClusterVersion = clusterVersion;
        boolean needsField =
                CompatVersion.ofCluster(clusterVersion) != CompatVersion.V3_5
                        && compat != CompatVersion.V3_5;
        StorageVersion wanted = needsField ? parse(clusterVersion) : StorageVersion.V3_5;
        if (wanted.equals(current)) {
            return;
        }
        log.info(
                "cluster version differs from storage version.",
                "cluster-version",
                clusterVersion,
                "storage-version",
                String.valueOf(current));
        Backend database = backend.get();
        // This write is not part of a log entry.
        database.beginMaintenance();
        try {
            if (needsField) {
                database.put(
                        SchemaBucket.META,
                        MetaKeys.storageVersion(),
                        wanted.toString().getBytes(StandardCharsets.US_ASCII));
            } else {
                database.delete(SchemaBucket.META, MetaKeys.storageVersion());
            }
        } finally {
            database.endMaintenance();
        }
        current = wanted;
        log.info("updated storage version", "new-storage-version", wanted.toString());
    }

    /** Reads the version again, after a leader's snapshot. Only the apply loop may call this. */
    void reload() {
        seenClusterVersion = null;
        current = readStoredVersion();
    }

    private @Nullable StorageVersion readStoredVersion() {
        byte[] value = backend.get().get(SchemaBucket.META, MetaKeys.storageVersion());
        if (value != null && value.length > 0) {
            return parse(new String(value, StandardCharsets.US_ASCII));
        }
        // Version 3.5 stores the term of the last entry, and older ones do not.
        return backend.get().consistentTerm() != 0 ? StorageVersion.V3_5 : null;
    }

    private static StorageVersion parse(String version) {
        String[] parts = version.split("\\.", -1);
        return new StorageVersion(Integer.parseInt(parts[0]), Integer.parseInt(parts[1]));
    }
}
