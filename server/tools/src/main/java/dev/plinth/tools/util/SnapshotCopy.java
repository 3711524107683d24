package dev.plinth.tools.util;

import dev.plinth.cli.Console;
import dev.plinth.cli.ToolFailure;
import dev.plinth.server.state.snapshot.SavedSnapshot;
import dev.plinth.text.FileErrors;
import dev.plinth.tools.backup.SnapshotArchive;
import dev.plinth.tools.text.WorkProgress;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PushbackInputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.StringJoiner;
import java.util.zip.CRC32;
import java.util.zip.CheckedInputStream;
import java.util.zip.GZIPInputStream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipException;
import java.util.zip.ZipFile;

/**
 * Copies the database out of a snapshot file and checks it against the SHA-256 that follows the
 * database in the file. The file may be packed with gzip or zip, as k3s and RKE2 save it. For the
 * opposite direction, {@link #appendChecksum} turns a database file into a snapshot.
 */
final class SnapshotCopy {
    private static final int MAGIC_BYTES = 4;
    private static final int BUFFER_BYTES = 1 << 20;

    /** The file does not end with a checksum. The message is etcd's. */
    static final class MissingHashException extends IOException {
        private static final long serialVersionUID = 1;

        private MissingHashException() {
            super("snapshot missing hash but --skip-hash-check=false");
        }
    }

    private SnapshotCopy() {}

    /**
     * Copies the database and syncs the copy.
     *
     * @param skipsHashCheck whether to ignore a missing or wrong checksum
     * @return whether the file has a checksum, which the copy of a member's database lacks
     */
    static boolean copy(Path snapshot, Path database, boolean skipsHashCheck, Console console)
            throws ToolFailure, MissingHashException {
        try (FileChannel file = open(snapshot);
                WorkProgress progress = WorkProgress.ofBytes(console, "restore")) {
            long size = file.size();
            PushbackInputStream in =
                    new PushbackInputStream(Channels.newInputStream(file), MAGIC_BYTES);
            byte[] magic = in.readNBytes(MAGIC_BYTES);
            in.unread(magic);
            String compression = compressionOf(HexFormat.of().formatHex(magic));
            // Show the position in the file, because the unpacked size is unknown.
            SavedSnapshot.Progress progressInFile = _ -> progress.update(file.position(), size);
            return switch (compression) {
                case "" -> copy(in, database, skipsHashCheck, progressInFile);
                case "gzip" -> {
                    try (InputStream content = new GZIPInputStream(in, BUFFER_BYTES)) {
                        yield copy(content, database, skipsHashCheck, progressInFile);
                    }
                }
                case "zip" -> copyFromZip(snapshot, database, skipsHashCheck, progress);
                default ->
                        throw ToolFailure.error(
                                snapshot
                                        + " is compressed with "
                                        + compression
                                        + "; unpack it first");
            };
        } catch (ZipException | EOFException e) {
            throw ToolFailure.error(
                    snapshot
                            + " is a damaged or incomplete archive: "
                            + Objects.requireNonNullElse(e.getMessage(), "it ends too early"));
        } catch (MissingHashException e) {
            throw e;
        } catch (IOException e) {
            throw ToolFailure.of(e);
        }
    }

    /** Whether a file is a database and its checksum, as {@code snapshot save} writes it. */
    static boolean isUncompressedSnapshot(Path snapshot) throws IOException {
        if (!Files.isRegularFile(snapshot) || !SavedSnapshot.hasChecksum(Files.size(snapshot))) {
            return false;
        }
        try (InputStream in = Files.newInputStream(snapshot)) {
            return compressionOf(HexFormat.of().formatHex(in.readNBytes(MAGIC_BYTES))).isEmpty();
        }
    }

    /**
     * Recognizes the compression format by a file's first bytes, which are given in hexadecimal.
     * The result is empty for a database, which begins with zeros.
     */
    private static String compressionOf(String magic) {
        return magic.startsWith("1f8b")
                ? "gzip"
                : magic.startsWith("504b")
                        ? "zip"
                        : magic.startsWith("425a68")
                                ? "bzip2"
                                : magic.equals("fd377a58")
                                        ? "xz"
                                        : magic.equals("28b52ffd") ? "zstd" : "";
    }

    private static boolean copyFromZip(
            Path archive, Path database, boolean skipsHashCheck, WorkProgress progress)
            throws IOException, ToolFailure {
        try (ZipFile zip = new ZipFile(archive.toFile())) {
            List<? extends ZipEntry> files =
                    zip.stream().filter(entry -> !entry.isDirectory()).toList();
            if (files.size() != 1) {
                throw ToolFailure.error(
                        archive
                                + " must contain one snapshot, but has "
                                + files.size()
                                + " files; unpack it first");
            }
            ZipEntry entry = files.getFirst();
            return copy(
                    zip,
                    entry,
                    database,
                    skipsHashCheck,
                    done -> progress.update(done, entry.getSize()));
        }
    }

    /**
     * Copies the database out of one entry of an archive. {@code snapshot save --all-stores} writes
     * such an archive, with one snapshot for each store.
     */
    static void copy(
            SnapshotArchive archive,
            ZipEntry entry,
            Path database,
            boolean skipsHashCheck,
            Console console)
            throws IOException, ToolFailure {
        try (WorkProgress progress = WorkProgress.ofBytes(console, "restore")) {
            copy(
                    archive.zip(),
                    entry,
                    database,
                    skipsHashCheck,
                    done -> progress.update(done, entry.getSize()));
        } catch (ZipException | EOFException | MissingHashException | ToolFailure e) {
            throw ToolFailure.error(
                    "%s in %s is damaged or incomplete: %s"
                            .formatted(entry.getName(), archive.zip().getName(), e.getMessage()));
        }
    }

    static boolean copy(
            ZipFile zip,
            ZipEntry entry,
            Path database,
            boolean skipsHashCheck,
            SavedSnapshot.Progress progress)
            throws IOException, ToolFailure {
        try (CheckedInputStream content =
                new CheckedInputStream(zip.getInputStream(entry), new CRC32())) {
            boolean hasChecksum = copy(content, database, skipsHashCheck, progress);
            // ZipFile does not check this, and the snapshot may have no hash of its own.
            if (content.getChecksum().getValue() != entry.getCrc()) {
                throw new ZipException("wrong CRC of " + entry.getName());
            }
            return hasChecksum;
        }
    }

    private static FileChannel open(Path snapshot) throws ToolFailure {
        try {
            return FileChannel.open(snapshot, StandardOpenOption.READ);
        } catch (IOException e) {
            throw ToolFailure.error(FileErrors.text("open", snapshot, e));
        }
    }

    private static boolean copy(
            InputStream source,
            Path database,
            boolean skipsHashCheck,
            SavedSnapshot.Progress progress)
            throws IOException, ToolFailure {
        try (FileChannel target =
                FileChannel.open(
                        database,
                        EnumSet.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE),
                        PosixFilePermissions.asFileAttribute(
                                PosixFilePermissions.fromString("rw-------")))) {
            SavedSnapshot copied =
                    SavedSnapshot.copy(source, Channels.newOutputStream(target), progress);
            if (!skipsHashCheck) {
                byte[] expected = copied.storedChecksum();
                if (expected == null) {
                    throw new MissingHashException();
                }
                requireSame(copied.computedChecksum(), expected);
            }
            target.force(true);
            return copied.storedChecksum() != null;
        }
    }

    /**
     * Turns a database file into a snapshot file: truncates it to {@code bytes}, where its pages
     * end, and appends their SHA-256.
     */
    static void appendChecksum(Path database, long bytes) throws IOException {
        try (FileChannel file =
                FileChannel.open(database, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
            file.truncate(bytes);
            MessageDigest digest = SavedSnapshot.sha256();
            Channels.newInputStream(file)
                    .transferTo(new DigestOutputStream(OutputStream.nullOutputStream(), digest));
            Channels.newOutputStream(file).write(digest.digest());
            file.force(true);
        }
    }

    private static void requireSame(byte[] found, byte[] expected) throws ToolFailure {
        if (!Arrays.equals(found, expected)) {
            throw ToolFailure.error(
                    "expected sha256 " + decimalList(expected) + ", got " + decimalList(found));
        }
    }

    /** Formats a checksum as in etcdutl's message: {@code [1 2 3]}. */
    private static String decimalList(byte[] bytes) {
        StringJoiner text = new StringJoiner(" ", "[", "]");
        for (byte each : bytes) {
            text.add(Integer.toString(each & 0xFF));
        }
        return text.toString();
    }
}
