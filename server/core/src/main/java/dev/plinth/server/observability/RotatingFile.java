package dev.plinth.server.observability;

import dev.plinth.server.config.LogRotation;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.stream.Stream;
import java.util.zip.GZIPOutputStream;

/**
 * A log file that is rotated when it is full. The names of old files are the same as in etcd, so
 * that either program cleans up the other's files:
 *
 * <pre>
 *  etcd.log    etcd-2026-01-02T15-04-05.000.log    etcd-2026-01-02T15-04-05.000.log.gz
 * </pre>
 *
 * <p>One thread at a time writes to it. The executor compresses and deletes old files. {@link
 * LogSink} writes each line with a single call, whose bytes all go to the same file. So a single
 * long line may exceed the size limit.
 */
public final class RotatingFile extends OutputStream {
    private static final DateTimeFormatter STAMP =
            DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH-mm-ss.SSS");
    private static final String GZIP_SUFFIX = ".gz";
    private static final Set<PosixFilePermission> OWNER_ONLY =
            PosixFilePermissions.fromString("rw-------");

    private final Path file;
    private final LogRotation rotation;
    private final InstantSource clock;
    private final ZoneId zone;
    private final Executor background;
    private final String prefix;
    private final String suffix;
    private OutputStream out;
    private long size;

    /**
     * Opens the file for appending.
     *
     * @param zone the time zone for names with local time
     */
    public RotatingFile(
            Path file, LogRotation rotation, InstantSource clock, ZoneId zone, Executor background)
            throws IOException {
        this.file = file.toAbsolutePath();
        this.rotation = rotation;
        this.clock = clock;
        this.zone = rotation.isLocalTime() ? zone : ZoneOffset.UTC;
        this.background = background;
        String name = this.file.getFileName().toString();
        int dot = name.lastIndexOf('.');
        prefix = (dot < 0 ? name : name.substring(0, dot)) + "-";
        suffix = dot < 0 ? "" : name.substring(dot);
        out = open(this.file, OWNER_ONLY, StandardOpenOption.APPEND);
        size = Files.size(this.file);
    }

    @Override
    public void write(int b) throws IOException {
        write(new byte[] {(byte) b}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
        if (size > 0 && size + length > rotation.fileBytesMax()) {
            rotate();
        }
        out.write(bytes, offset, length);
        size += length;
    }

    @Override
    public void flush() throws IOException {
        out.flush();
    }

    @Override
    public void close() throws IOException {
        out.close();
    }

    /** Opens a file for writing. A new file has the right permissions from the start. */
    private static OutputStream open(
            Path file, Set<PosixFilePermission> permissions, StandardOpenOption how)
            throws IOException {
        return Channels.newOutputStream(
                Files.newByteChannel(
                        file,
                        Set.of(StandardOpenOption.CREATE, StandardOpenOption.WRITE, how),
                        PosixFilePermissions.asFileAttribute(permissions)));
    }

    /** Adds the current time to the file's name, and begins a new file. */
    public void rotate() throws IOException {
        out.close();
        Set<PosixFilePermission> permissions = OWNER_ONLY;
        Path rotatedFile = file.resolveSibling(prefix + stamp(clock.instant()) + suffix);
        try {
            // An operator may have allowed a group to read the log, so the next file gets the same
            // permissions.
            permissions = Files.getPosixFilePermissions(file);
            Files.move(file, rotatedFile);
        } catch (FileAlreadyExistsException _) {
            // There were two rotations within a millisecond. The file continues to grow, and
            // nothing is overwritten.
        } catch (NoSuchFileException _) {
            // Someone else has moved or deleted the file.
        } finally {
            out = open(file, permissions, StandardOpenOption.APPEND);
            size = Files.size(file);
        }
        background.execute(this::cleanUpRotatedFiles);
    }

    private String stamp(Instant instant) {
        return STAMP.format(instant.atZone(zone));
    }

    /** Deletes old files above the limits and compresses the others if requested. */
    private synchronized void cleanUpRotatedFiles() {
        try {
            List<Path> rotatedFiles = listRotatedFiles();
            Instant cutoff = clock.instant().minus(Duration.ofDays(rotation.ageDaysMax()));
            String cutoffName = prefix + stamp(cutoff);
            for (int i = 0; i < rotatedFiles.size(); i++) {
                Path path = rotatedFiles.get(i);
                boolean isTooMany = rotation.backupsMax() > 0 && i >= rotation.backupsMax();
                boolean isTooOld =
                        rotation.ageDaysMax() > 0
                                && path.getFileName().toString().compareTo(cutoffName) < 0;
                if (isTooMany || isTooOld) {
                    Files.deleteIfExists(path);
                } else if (rotation.isCompressed() && !path.toString().endsWith(GZIP_SUFFIX)) {
                    compress(path);
                }
            }
        } catch (IOException _) {
            // A full disk can prevent the cleanup. The next rotation tries again.
        }
    }

    /** Lists the rotated files, newest first. */
    private List<Path> listRotatedFiles() throws IOException {
        List<Path> found = new ArrayList<>();
        try (Stream<Path> all = Files.list(file.getParent())) {
            all.filter(this::isRotatedFile).forEach(found::add);
        }
        found.sort(Comparator.comparing((Path path) -> path.getFileName().toString()).reversed());
        return found;
    }

    private boolean isRotatedFile(Path path) {
        String name = path.getFileName().toString();
        String nameWithoutGz =
                name.endsWith(GZIP_SUFFIX)
                        ? name.substring(0, name.length() - GZIP_SUFFIX.length())
                        : name;
        if (!nameWithoutGz.startsWith(prefix) || !nameWithoutGz.endsWith(suffix)) {
            return false;
        }
        int end = nameWithoutGz.length() - suffix.length();
        return end >= prefix.length()
                && nameWithoutGz
                        .substring(prefix.length(), end)
                        .matches("\\d{4}-\\d\\d-\\d\\dT\\d\\d-\\d\\d-\\d\\d\\.\\d{3}");
    }

    private static void compress(Path path) throws IOException {
        Path compressed = path.resolveSibling(path.getFileName() + GZIP_SUFFIX);
        Set<PosixFilePermission> permissions = Files.getPosixFilePermissions(path);
        try (OutputStream to =
                new GZIPOutputStream(
                        open(compressed, permissions, StandardOpenOption.TRUNCATE_EXISTING))) {
            Files.copy(path, to);
        } catch (IOException e) {
            Files.deleteIfExists(compressed);
            throw e;
        }
        Files.delete(path);
    }
}
