package dev.plinth.text;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Reads input into memory, up to a limit. A wrong path may lead to a database, or to a device that
 * never ends.
 */
public final class BoundedInput {
    /** The limit for a file with settings, a token or a secret. */
    public static final int SMALL_FILE_BYTES_MAX = 1 << 20;

    /** No member accepts a larger request. */
    private static final int VALUE_BYTES_MAX = 512 << 20;

    /** A tool holds a value several times: as it was read, and as it is sent or printed. */
    private static final int VALUE_HEAP_DIVISOR = 4;

    private BoundedInput() {}

    /** The size of the largest value that a tool reads, in bytes. It depends on the heap. */
    public static int valueBytesMax() {
        return (int)
                Math.min(VALUE_BYTES_MAX, Runtime.getRuntime().maxMemory() / VALUE_HEAP_DIVISOR);
    }

    /**
     * Reads a whole file, which may be a pipe.
     *
     * @param kind what the file should be, for the error, such as "a token"
     * @throws FileSystemException with the file's name, if it has more than {@code bytesMax}
     */
    public static byte[] read(Path file, int bytesMax, String kind) throws IOException {
        if (Files.size(file) > bytesMax) {
            throw tooLarge(file.toString(), bytesMax, kind);
        }
        try (InputStream in = Files.newInputStream(file)) {
            return read(in, file.toString(), bytesMax, kind);
        }
    }

    /** Reads a stream to its end. See {@link #read(Path, int, String)}. */
    public static byte[] read(InputStream in, String name, int bytesMax, String kind)
            throws IOException {
        byte[] bytes = in.readNBytes(bytesMax);
        if (bytes.length == bytesMax && in.read() >= 0) {
            throw tooLarge(name, bytesMax, kind);
        }
        return bytes;
    }

    /** Formats a limit, in whole MiB or KiB. */
    public static String sizeText(long bytes) {
        return bytes >= 1 << 20 ? (bytes >> 20) + " MiB" : (bytes >> 10) + " KiB";
    }

    private static FileSystemException tooLarge(String name, int bytesMax, String kind) {
        return new FileSystemException(
                name,
                /* other= */ null,
                "larger than " + sizeText(bytesMax) + ", the limit for " + kind);
    }
}
