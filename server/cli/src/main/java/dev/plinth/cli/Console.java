package dev.plinth.cli;

import dev.plinth.text.RawText;
import java.io.BufferedOutputStream;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * The standard streams of a tool. {@link RawText} encodes all texts. Standard output is buffered
 * until {@link #flush}. Thread-safe; each line or block is written as a whole.
 */
public final class Console {
    /** Thrown if standard output or standard error cannot be written. */
    public static final class WriteFailure extends UncheckedIOException {
        private static final long serialVersionUID = 1L;

        private WriteFailure(String stream, IOException cause) {
            super(stream + ": " + cause.getMessage(), cause);
        }

        /** Whether the reader has ended, as {@code head} does when it has seen enough. */
        public boolean isReaderGone() {
            return String.valueOf(getMessage()).endsWith("Broken pipe");
        }
    }

    private static final int BUFFER_BYTES = 1 << 16;

    private final InputStream in;
    private final OutputStream out;
    private final OutputStream err;
    private final boolean usesProcessStreams;
    private final boolean isErrorTerminal;
    private final boolean isInputTerminal;

    private Console(
            InputStream in, OutputStream out, OutputStream err, boolean usesProcessStreams) {
        this.in = in;
        this.out = new BufferedOutputStream(out, BUFFER_BYTES);
        this.err = err;
        this.usesProcessStreams = usesProcessStreams;
        this.isInputTerminal = usesProcessStreams && isTerminal(/* descriptor= */ 0);
        this.isErrorTerminal = usesProcessStreams && isTerminal(/* descriptor= */ 2);
    }

    /** Creates a console whose streams are not terminals. */
    public static Console of(InputStream in, OutputStream out, OutputStream err) {
        return new Console(in, out, err, /* usesProcessStreams= */ false);
    }

    public static Console ofProcess() {
        return new Console(
                new FileInputStream(FileDescriptor.in),
                new FileOutputStream(FileDescriptor.out),
                new FileOutputStream(FileDescriptor.err),
                /* usesProcessStreams= */ true);
    }

    private static boolean isTerminal(int descriptor) {
        try {
            String target =
                    Files.readSymbolicLink(Path.of("/proc/self/fd/" + descriptor)).toString();
            return target.startsWith("/dev/pts/") || target.startsWith("/dev/tty");
        } catch (IOException _) {
            return false;
        }
    }

    /**
     * Whether these are the standard streams of this process, which child processes can inherit.
     */
    public boolean usesProcessStreams() {
        return usesProcessStreams;
    }

    public boolean isInputTerminal() {
        return isInputTerminal;
    }

    public boolean isOutputTerminal() {
        return usesProcessStreams && isTerminal(/* descriptor= */ 1);
    }

    public boolean isErrorTerminal() {
        return isErrorTerminal;
    }

    public InputStream in() {
        return in;
    }

    public void print(String text) {
        write(RawText.encode(text));
    }

    public void println(String text) {
        write(RawText.encode(text + "\n"));
    }

    public synchronized void write(byte[] bytes) {
        try {
            out.write(bytes);
        } catch (IOException e) {
            throw new WriteFailure("standard output", e);
        }
    }

    public synchronized void flush() {
        try {
            out.flush();
        } catch (IOException e) {
            throw new WriteFailure("standard output", e);
        }
    }

    /** The error stream, for a log that writes each line with one call. */
    public OutputStream errorStream() {
        return err;
    }

    public void error(String line) {
        errorText(line + "\n");
    }

    /** Writes to the error stream, without adding a line break. */
    public void errorText(String text) {
        writeError(RawText.encode(text));
    }

    public synchronized void writeError(byte[] bytes) {
        try {
            err.write(bytes);
            err.flush();
        } catch (IOException e) {
            throw new WriteFailure("standard error", e);
        }
    }
}
