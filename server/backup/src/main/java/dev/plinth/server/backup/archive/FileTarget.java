package dev.plinth.server.backup.archive;

import dev.plinth.server.files.WriteAccess;
import dev.plinth.server.memory.MemoryPlan;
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
import java.util.List;
import java.util.Objects;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A {@link Target} that stores a backup in a directory. Only the Unix user who writes the files can
 * read them.
 */
public final class FileTarget implements Target {
    /** The folder in which objects are written, before they are renamed. */
    private static final String UNFINISHED = "unfinished";

    private static final Duration ABANDONED_AFTER = Duration.ofHours(1);

    /**
     * A file is synced after each piece of this size. If the member's log is on the same device,
     * its syncs then wait for one piece at most.
     */
    private static final int SYNC_BYTES = 128 << 10;

    private static final FileAttribute<?> OWNER_ONLY_FILE =
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"));
    private static final FileAttribute<?> OWNER_ONLY_FOLDER =
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------"));

    /**
     * Space that a backup leaves to a member on the same file system.
     *
     * @param folders the member's own directories. Nothing is reserved unless one of them is on the
     *     backup's file system
     * @param bytes how much stays free, but at most a quarter of the file system
     */
    public record Reserve(List<Path> folders, long bytes) {
        /** No reserve, for programs that only read. */
        public static final Reserve NONE = new Reserve(List.of(), 0);

        /** With less free space than this, keyspaces begin to refuse puts. */
        private static final long KEYSPACE_FREE_BYTES_MIN = 2L << 30;

        /** The space that only the backup of the main store may use. */
        private static final long MAIN_BACKUP_BYTES = 512L << 20;

        /**
         * Returns the larger reserve for a keyspace's backup. That backup must leave room for the
         * writes of other keyspaces, and for the main store's backup.
         */
        Reserve forKeyspace() {
            return new Reserve(
                    folders, Math.max(bytes, KEYSPACE_FREE_BYTES_MIN) + MAIN_BACKUP_BYTES);
        }
    }

    /** The size of a file system, and how much of it is free. */
    record Space(long totalBytes, long freeBytes) {
        static Space of(Path folder) {
            return new Space(folder.toFile().getTotalSpace(), folder.toFile().getUsableSpace());
        }
    }

    private final Path root;
    private final Reserve reserve;
    private final Function<Path, Space> space;

    /** The limit for a keyspace's folder; null for the main store, which may use all the room. */
    private final @Nullable FolderQuota quota;

    private volatile boolean hasDeletedAbandonedFiles;

    public FileTarget(Path root, Reserve reserve) {
        this(root, reserve, Space::of);
    }

    FileTarget(Path root, Reserve reserve, Function<Path, Space> space) {
        this(root, reserve, space, /* quota= */ null);
    }

    private FileTarget(
            Path root, Reserve reserve, Function<Path, Space> space, @Nullable FolderQuota quota) {
        this.root = root;
        this.reserve = reserve;
        this.space = space;
        this.quota = quota;
    }

    /** Fails if this process cannot write to the directory, or cannot create it. */
    public void requireWritable() throws IOException {
        String obstacle = WriteAccess.obstacleForFolder(root);
        if (obstacle != null) {
            throw new IOException("cannot write to " + root + ": " + obstacle);
        }
    }

    /** Returns the target for a keyspace's backup in this subfolder, with its own quota. */
    @Override
    public Target within(String folder) {
        Path inner = root.resolve(folder);
        return new FileTarget(inner, reserve.forKeyspace(), space, new FolderQuota(inner));
    }

    @Override
    public void put(String name, byte[] data, int length) throws IOException {
        Path file = root.resolve(name);
        Path folder = Objects.requireNonNull(file.getParent());
        Path unfinished = root.resolve(UNFINISHED);
        createFolders(unfinished);
        requireRoom(length);
        Path temporary = Files.createTempFile(unfinished, "", "", OWNER_ONLY_FILE);
        try {
            deleteAbandonedFilesOnce(unfinished, Files.getLastModifiedTime(temporary).toInstant());
            write(temporary, data, length);
            createFolders(folder);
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

    /**
     * Fails if the backup shares a file system with the member, and an object of this length would
     * use the reserved space. They may share it by accident, for example if the backup's volume is
     * not mounted.
     */
    private void requireRoom(int length) throws IOException {
        Object device = Files.getAttribute(root, "unix:dev");
        for (Path memberFolder : reserve.folders()) {
            if (device.equals(Files.getAttribute(memberFolder, "unix:dev"))) {
                Space now = space.apply(root);
                long reservedBytes = Math.min(reserve.bytes(), now.totalBytes() / 4);
                long room = now.freeBytes() - length - reservedBytes;
                if (room < 0) {
                    throw new IOException(
                            root
                                    + " is on the same file system as "
                                    + memberFolder
                                    + ", and the last "
                                    + (reservedBytes >> 20)
                                    + " MiB there are kept for the member");
                }
                if (quota != null) {
                    quota.charge(length, room);
                }
                return;
            }
        }
    }

    /**
     * Deletes the unfinished files that crashed writers have left.
     *
     * @param now the time by the file system's own clock, which may differ from this machine's
     */
    private void deleteAbandonedFilesOnce(Path unfinished, Instant now) throws IOException {
        if (hasDeletedAbandonedFiles) {
            return;
        }
        for (String name : names(unfinished, /* after= */ "", Integer.MAX_VALUE)) {
            Path file = unfinished.resolve(name);
            if (file.toFile().lastModified() < now.minus(ABANDONED_AFTER).toEpochMilli()) {
                Files.deleteIfExists(file);
            }
        }
        hasDeletedAbandonedFiles = true;
    }

    private static void createFolders(Path folder) throws IOException {
        Path parent = folder.getParent();
        if (parent == null || Files.isDirectory(folder)) {
            return;
        }
        createFolders(parent);
        try {
            Files.createDirectory(folder, OWNER_ONLY_FOLDER);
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
        // A result with fewer than max items tells callers that the folder has no more. So if files
        // are deleted meanwhile, list further ones in their place.
        for (String from = after; items.size() < max; ) {
            int wanted = max - items.size();
            List<String> names = names(path, from, wanted);
            for (String name : names) {
                try {
                    items.add(new Item(name, Files.size(path.resolve(name))));
                } catch (NoSuchFileException _) {
                    // The file was deleted after it was listed.
                }
            }
            if (names.size() < wanted) {
                break;
            }
            from = names.getLast();
        }
        return items;
    }

    @Override
    public Items items(String folder, String after) {
        return new Listing(
                new DirectoryPages(
                        (from, max) -> list(folder, from, max),
                        root.resolve(folder),
                        MemoryPlan.ofProcess().listingBytes()),
                after);
    }

    /** Reads the directory only once. The default method would also sort the names. */
    @Override
    public @Nullable Item last(String folder, String after, Predicate<String> isWanted)
            throws IOException {
        String[] last = {after};
        Path path = root.resolve(folder);
        visit(
                path,
                name ->
                        last[0] =
                                name.compareTo(last[0]) > 0 && isWanted.test(name)
                                        ? name
                                        : last[0]);
        return last[0].equals(after)
                ? null
                : new Item(last[0], path.resolve(last[0]).toFile().length());
    }

    @Override
    public List<String> folders() throws IOException {
        return names(root, /* after= */ "", Integer.MAX_VALUE);
    }

    /**
     * Returns the first {@code max} names after {@code after}, in order, without holding the other
     * names in memory.
     */
    private static List<String> names(Path folder, String after, int max) throws IOException {
        TreeSet<String> names = new TreeSet<>();
        visit(
                folder,
                name -> {
                    if (name.compareTo(after) > 0 && names.add(name) && names.size() > max) {
                        names.pollLast();
                    }
                });
        return List.copyOf(names);
    }

    static void visit(Path folder, Consumer<String> visitor) throws IOException {
        try (DirectoryStream<Path> files = Files.newDirectoryStream(folder)) {
            for (Path file : files) {
                visitor.accept(String.valueOf(file.getFileName()));
            }
        } catch (NoSuchFileException _) {
            // As in S3, a folder exists only once it has an object.
        } catch (DirectoryIteratorException e) {
            throw new IOException(e.getMessage(), e);
        }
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
            // A folder is only deleted together with its last object.
        }
    }

    @Override
    public void close() {}
}
