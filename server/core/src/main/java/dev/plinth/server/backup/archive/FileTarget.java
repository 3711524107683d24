package dev.plinth.server.backup.archive;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;

/** A backup in a directory. Only the user who writes it can read it. */
public final class FileTarget implements Target {
    /** Objects are written here, and then renamed. */
    private static final String UNFINISHED = "unfinished";

    private static final Duration ABANDONED_AFTER = Duration.ofHours(1);

    /** If the member's log is on the same device, its syncs wait for one such step at most. */
    private static final int SYNC_BYTES = 128 << 10;

    private static final FileAttribute<?> OWN_FILE =
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"));
    private static final FileAttribute<?> OWN_FOLDER =
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------"));

    /**
     * Space that a backup leaves to a member on the same file system.
     *
     * @param folders the member's directories
     * @param bytes how much stays free, but at most a quarter of the file system
     */
    public record Reserve(List<Path> folders, long bytes) {
        /** For programs that only read. */
        public static final Reserve NONE = new Reserve(List.of(), 0);
    }

    private final Path root;
    private final Reserve reserve;
    private volatile boolean isSwept;

    public FileTarget(Path root, Reserve reserve) {
        this.root = root;
        this.reserve = reserve;
    }

    @Override
    public void put(String name, byte[] data, int length) throws IOException {
        Path file = root.resolve(name);
        Path folder = Objects.requireNonNull(file.getParent());
        Path unfinished = root.resolve(UNFINISHED);
        create(unfinished);
        requireRoom(length);
        Path temporary = Files.createTempFile(unfinished, "", "", OWN_FILE);
        try {
            sweep(unfinished, Files.getLastModifiedTime(temporary).toInstant());
            write(temporary, data, length);
            create(folder);
            Files.move(temporary, file, StandardCopyOption.ATOMIC_MOVE);
        } catch (IOException e) {
            Files.deleteIfExists(temporary);
            throw e;
        }
        sync(folder);
    }

    private static void write(Path file, byte[] data, int length) throws IOException {
        try (FileChannel out = FileChannel.open(file, StandardOpenOption.WRITE)) {
            for (int at = 0; at < length; ) {
                at += out.write(ByteBuffer.wrap(data, at, Math.min(SYNC_BYTES, length - at)));
                out.force(false);
            }
        }
    }

    /** The folder may also be on the member's disk by accident, because a volume is not mounted. */
    private void requireRoom(int length) throws IOException {
        Object device = Files.getAttribute(root, "unix:dev");
        for (Path own : reserve.folders()) {
            if (device.equals(Files.getAttribute(own, "unix:dev"))) {
                long kept = Math.min(reserve.bytes(), root.toFile().getTotalSpace() / 4);
                if (root.toFile().getUsableSpace() - length < kept) {
                    throw new IOException(
                            root
                                    + " is on the same file system as "
                                    + own
                                    + ", and the last "
                                    + (kept >> 20)
                                    + " MiB there are kept for the member");
                }
            }
        }
    }

    /** Deletes what crashed writers have left. It uses the file system's own clock. */
    private void sweep(Path unfinished, Instant now) throws IOException {
        if (isSwept) {
            return;
        }
        for (String name : names(unfinished, "")) {
            Path file = unfinished.resolve(name);
            if (file.toFile().lastModified() < now.minus(ABANDONED_AFTER).toEpochMilli()) {
                Files.deleteIfExists(file);
            }
        }
        isSwept = true;
    }

    private static void create(Path folder) throws IOException {
        Path parent = folder.getParent();
        if (parent == null || Files.isDirectory(folder)) {
            return;
        }
        create(parent);
        try {
            Files.createDirectory(folder, OWN_FOLDER);
        } catch (FileAlreadyExistsException _) {
            if (!Files.isDirectory(folder)) {
                throw new NotDirectoryException(folder.toString());
            }
        }
        sync(parent);
    }

    private static void sync(Path folder) throws IOException {
        try (FileChannel channel = FileChannel.open(folder, StandardOpenOption.READ)) {
            channel.force(true);
        }
    }

    @Override
    public byte[] get(String name) throws IOException {
        return Files.readAllBytes(root.resolve(name));
    }

    @Override
    public List<Item> list(String folder, String after, int max) throws IOException {
        Path path = root.resolve(folder);
        List<Item> items = new ArrayList<>();
        for (String name : names(path, after)) {
            if (items.size() == max) {
                break;
            }
            try {
                items.add(new Item(name, Files.size(path.resolve(name))));
            } catch (NoSuchFileException _) {
                // It has just expired.
            }
        }
        return items;
    }

    @Override
    public List<String> folders() throws IOException {
        return names(root, "");
    }

    private static List<String> names(Path folder, String after) throws IOException {
        List<String> names = new ArrayList<>();
        try (DirectoryStream<Path> files = Files.newDirectoryStream(folder)) {
            for (Path file : files) {
                String name = String.valueOf(file.getFileName());
                if (name.compareTo(after) > 0) {
                    names.add(name);
                }
            }
        } catch (NoSuchFileException _) {
            // As in S3, a folder exists only once it has an object.
        } catch (DirectoryIteratorException e) {
            throw new IOException(e.getMessage(), e);
        }
        Collections.sort(names);
        return names;
    }

    @Override
    public void delete(String name) throws IOException {
        try {
            Path file = root.resolve(name);
            Files.deleteIfExists(file);
            Path folder = file.getParent();
            while (folder != null && !folder.equals(root) && !Files.isSymbolicLink(folder)) {
                Files.deleteIfExists(folder);
                folder = folder.getParent();
            }
        } catch (DirectoryNotEmptyException _) {
            // The folders go with their last object.
        }
    }

    @Override
    public void close() {}
}
