package dev.plinth.server.pem;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Reads certificates and keys, which may come from a pipe, as with {@code --cacert <(command)}.
 * Several parts of a program read the same file, but a pipe gives its content only once. So this
 * class keeps that content. Thread-safe.
 */
public final class CredentialFiles {
    /**
     * A wrong path, or a stray file in a folder of CAs, must not use up the heap. This is enough
     * for a revocation list with half a million entries.
     */
    static final int FILE_BYTES_MAX = 32 << 20;

    /** What a pipe has delivered. If {@code isFinal}, the pipe is never read again. */
    private record Content(byte[] bytes, boolean isFinal) {}

    /**
     * The content of each pipe that has been read, by device and inode. It is static, because
     * reading a pipe drains it for the whole process.
     */
    private static final Map<Object, Content> PIPES = new ConcurrentHashMap<>();

    private CredentialFiles() {}

    /** Reads a file. If it is a pipe and has nothing new, returns what it had before. */
    public static byte[] read(Path file) throws IOException {
        return read(file, /* isFinal= */ false);
    }

    /**
     * Reads a file. If it is a pipe, this process never opens it again. Opening a named pipe waits
     * for a writer, and there may be no second one.
     */
    public static byte[] readOnce(Path file) throws IOException {
        return read(file, /* isFinal= */ true);
    }

    private static byte[] read(Path file, boolean isFinal) throws IOException {
        BasicFileAttributes status = Files.readAttributes(file, BasicFileAttributes.class);
        requireWithinLimit(file, status.size());
        // isOther() is true for a special file, such as a pipe.
        Object pipe = status.isOther() ? status.fileKey() : null;
        if (pipe == null) {
            return Files.readAllBytes(file);
        }
        Content known = PIPES.get(pipe);
        if (known == null || !known.isFinal()) {
            byte[] bytes = readSpecialFile(file);
            if (known == null || bytes.length > 0) {
                known = new Content(bytes, isFinal);
                PIPES.put(pipe, known);
            }
        }
        return known.bytes().clone();
    }

    /** Reads a file whose size is not known in advance, and which may never end. */
    private static byte[] readSpecialFile(Path file) throws IOException {
        try (InputStream in = Files.newInputStream(file)) {
            byte[] bytes = in.readNBytes(FILE_BYTES_MAX + 1);
            requireWithinLimit(file, bytes.length);
            return bytes;
        }
    }

    private static void requireWithinLimit(Path file, long size) throws FileSystemException {
        if (size > FILE_BYTES_MAX) {
            throw new FileSystemException(
                    file.toString(),
                    null,
                    "larger than "
                            + (FILE_BYTES_MAX >> 20)
                            + " MiB, so not a certificate, key or CRL");
        }
    }
}
