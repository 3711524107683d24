package dev.plinth.server.audit;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The file of the audit log. It is only appended to. If its path no longer leads to the open file,
 * the path is opened again. So the file can be renamed, deleted or truncated at any time, without
 * sending a signal to the member. Not thread-safe.
 */
final class AuditFile implements AuditQueue.Target, AutoCloseable {
    /** Renames the file, so that the next line begins a new one. */
    interface Rotation {
        void rotate() throws IOException;
    }

    private final Path path;
    private final long bytesMax;
    private final Rotation rotation;
    private FileChannel channel;

    /** Identifies the open file. */
    private @Nullable Object fileKey;

    /** Whether a full disk has left a part of a line, whose rest must go to the same file. */
    private boolean hasPartialLine;

    /**
     * Opens the file. If it is new, only its owner may read it.
     *
     * @param bytesMax the file is rotated once it has this size
     */
    AuditFile(Path path, long bytesMax, Rotation rotation) throws IOException {
        this.path = path;
        this.bytesMax = bytesMax;
        this.rotation = rotation;
        this.channel = open(path);
        this.fileKey = fileKeyAt(path);
        endTornLine();
    }

    private static FileChannel open(Path path) throws IOException {
        return FileChannel.open(
                path,
                Set.of(
                        StandardOpenOption.CREATE,
                        StandardOpenOption.WRITE,
                        StandardOpenOption.APPEND),
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
    }

    private static @Nullable Object fileKeyAt(Path path) throws IOException {
        try {
            return Files.readAttributes(path, BasicFileAttributes.class).fileKey();
        } catch (NoSuchFileException _) {
            return null;
        }
    }

    /**
     * Appends a line break if an earlier process has ended in the middle of a line. Otherwise, the
     * next line would be joined to that incomplete one.
     */
    private void endTornLine() {
        if (!Files.isRegularFile(path)) {
            return;
        }
        try (FileChannel in = FileChannel.open(path)) {
            ByteBuffer last = ByteBuffer.allocate(1);
            if (in.size() > 0 && in.read(last, in.size() - 1) == 1 && last.get(0) != '\n') {
                var _ = channel.write(ByteBuffer.wrap(new byte[] {'\n'}));
            }
        } catch (IOException _) {
            // The member must also start if it may not read the file, or if the disk is still full.
        }
    }

    @Override
    public void write(ByteBuffer bytes) throws IOException {
        if (hasPartialLine) {
            // The buffer begins with the rest of the interrupted line.
            int end = bytes.position();
            while (bytes.get(end) != '\n') {
                end++;
            }
            int limit = bytes.limit();
            try {
                finishLine(bytes.limit(end + 1));
            } finally {
                bytes.limit(limit);
            }
        }
        if (Files.isRegularFile(path) && Files.size(path) >= bytesMax) {
            rotation.rotate();
        }
        reopenIfMoved();
        append(bytes);
    }

    /**
     * Writes the rest of a line that a full disk has interrupted. Drops the rest if the line's
     * start is gone, because the operator has deleted or truncated the file to make room.
     */
    private void finishLine(ByteBuffer rest) throws IOException {
        try {
            if (channel.size() > 0) {
                append(rest);
            }
        } catch (IOException e) {
            // If the open file was renamed or deleted, writing to it may fail forever. That must
            // not hold up the new file.
            if (Objects.equals(fileKey, fileKeyAt(path))) {
                throw e;
            }
        }
        rest.position(rest.limit());
        hasPartialLine = false;
    }

    /** Opens the path again if the open file was renamed or deleted. */
    private void reopenIfMoved() throws IOException {
        if (fileKey == null || !fileKey.equals(fileKeyAt(path))) {
            FileChannel old = channel;
            channel = open(path);
            fileKey = fileKeyAt(path);
            old.close();
        }
    }

    private void append(ByteBuffer bytes) throws IOException {
        while (bytes.hasRemaining()) {
            if (channel.write(bytes) > 0) {
                hasPartialLine = bytes.get(bytes.position() - 1) != '\n';
            }
        }
    }

    @Override
    public void close() throws IOException {
        channel.close();
    }

    /** Makes the lines durable, unless the file is a pipe or a device. */
    void sync() throws IOException {
        if (Files.isRegularFile(path)) {
            channel.force(/* metaData= */ false);
        }
    }
}
