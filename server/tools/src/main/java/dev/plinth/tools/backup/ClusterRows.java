package dev.plinth.tools.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.CatalogRows;
import dev.plinth.keyspaces.catalog.CatalogStore;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.BackupHistory;
import dev.plinth.server.backup.restore.BackupReplay;
import dev.plinth.server.backup.restore.RestoreGoal;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberJson;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Collects the catalog of keyspaces and the members from a replay of the main store's backup. It
 * ignores the replay's warnings.
 */
public final class ClusterRows implements BackupReplay.Receiver, BackupReplay.Observer {
    private final Map<String, ByteString> catalogRows = new TreeMap<>();
    private final Map<String, ByteString> memberRows = new TreeMap<>();

    /** Reads a history to its end. After a failure, this object has the rows up to that point. */
    public void read(Archive archive, BackupHistory history) throws IOException {
        var _ = new BackupReplay(archive, history, RestoreGoal.NEWEST, this, this).run();
    }

    public Catalog catalog() throws IOException {
        return CatalogStore.catalogOf(catalogRows);
    }

    List<ClusterMember> members() {
        return memberRows.values().stream()
                .map(row -> MemberJson.read(row.toByteArray()).member())
                .toList();
    }

    @Override
    public void reset() {
        catalogRows.clear();
        memberRows.clear();
    }

    @Override
    public void row(SchemaBucket bucket, MemorySegment key, @Nullable MemorySegment value) {
        if (bucket != SchemaBucket.CLUSTER && bucket != SchemaBucket.MEMBERS) {
            return;
        }
        String text = new String(key.toArray(ValueLayout.JAVA_BYTE), UTF_8);
        if (bucket == SchemaBucket.MEMBERS) {
            apply(memberRows, text, value);
        } else if (text.startsWith(CatalogRows.PREFIX)) {
            apply(catalogRows, text.substring(CatalogRows.PREFIX.length()), value);
        }
    }

    private static void apply(
            Map<String, ByteString> rows, String key, @Nullable MemorySegment value) {
        if (value == null) {
            rows.remove(key);
        } else {
            rows.put(key, ByteString.copyFrom(value.toArray(ValueLayout.JAVA_BYTE)));
        }
    }

    @Override
    public void endOfObject(boolean isConsistent) {}

    @Override
    public void progress(long done, long total) {}

    @Override
    public void warn(String problem) {}
}
