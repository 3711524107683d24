package dev.plinth.tools.backup;

import dev.plinth.server.state.cluster.MemberIds;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.Deflater;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import java.util.zip.ZipOutputStream;
import org.jspecify.annotations.Nullable;

/**
 * The zip file of {@code snapshot save --all-stores}. Each of its files is an ordinary snapshot:
 * {@code main.db}, and {@code keyspaces/NAME.ID.db} for each keyspace.
 */
public final class SnapshotArchive implements AutoCloseable {
    /** The file of the main store. */
    public static final String MAIN = "main.db";

    /**
     * The comment of the zip file. It distinguishes an archive from an ordinary zip file that
     * happens to contain a {@code main.db}.
     */
    private static final String COMMENT = "Plinth: snapshots of all stores";

    private static final Pattern KEYSPACE =
            Pattern.compile("keyspaces/([-a-z0-9]+)\\.([0-9a-f]{1,16})\\.db");

    /** The snapshot of one keyspace in the archive. */
    public record KeyspaceSnapshot(String name, long clusterId, ZipEntry entry) {}

    private final ZipFile zip;
    private final Map<String, KeyspaceSnapshot> keyspaces = new LinkedHashMap<>();

    private SnapshotArchive(ZipFile zip) {
        this.zip = zip;
        for (ZipEntry entry : zip.stream().toList()) {
            Matcher parts = KEYSPACE.matcher(entry.getName());
            if (parts.matches()) {
                keyspaces.putIfAbsent(
                        parts.group(1),
                        new KeyspaceSnapshot(
                                parts.group(1), MemberIds.parse(parts.group(2)), entry));
            }
        }
    }

    /**
     * Begins an archive. It is not compressed, because a member must keep each snapshot open until
     * it has been read, and compressing would make that take longer.
     */
    public static ZipOutputStream newOutputStream(OutputStream out) {
        ZipOutputStream zip = new ZipOutputStream(new BufferedOutputStream(out, 1 << 20));
        zip.setLevel(Deflater.NO_COMPRESSION);
        zip.setComment(COMMENT);
        return zip;
    }

    /**
     * Returns the zip entry for the snapshot of a keyspace.
     *
     * @param id the keyspace's cluster ID, in hexadecimal
     */
    public static ZipEntry entryOf(String name, String id) {
        return new ZipEntry("keyspaces/" + name + "." + id + ".db");
    }

    /**
     * Opens an archive. Returns null if the file is not such an archive, or cannot be read. The
     * caller then reads it as an ordinary snapshot, which reports any error.
     */
    public static @Nullable SnapshotArchive open(Path file) {
        if (!Files.isRegularFile(file)) {
            return null;
        }
        try (InputStream in = Files.newInputStream(file)) {
            // A zip file begins with "PK". ZipFile looks only at the end of a file, so it would
            // also accept a database whose last value is a zip file.
            if (in.read() != 'P' || in.read() != 'K') {
                return null;
            }
            ZipFile zip = new ZipFile(file.toFile());
            if (COMMENT.equals(zip.getComment()) && zip.getEntry(MAIN) != null) {
                return new SnapshotArchive(zip);
            }
            zip.close();
            return null;
        } catch (IOException _) {
            return null;
        }
    }

    public ZipFile zip() {
        return zip;
    }

    public ZipEntry main() {
        return zip.getEntry(MAIN);
    }

    public List<KeyspaceSnapshot> keyspaces() {
        return List.copyOf(keyspaces.values());
    }

    /** Returns the snapshot of a keyspace; null if the archive has none of this name. */
    public @Nullable KeyspaceSnapshot keyspace(String name) {
        return keyspaces.get(name);
    }

    @Override
    public void close() throws IOException {
        zip.close();
    }
}
