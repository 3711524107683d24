package dev.plinth.tools.text;

import dev.plinth.text.BoundedInput;
import dev.plinth.text.RawText;
import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import org.jspecify.annotations.Nullable;

/** Reads lines of a limited length. */
public final class InputLines {
    private static final int ANSWER_BYTES_MAX = 64 << 10;

    /** A line is copied more often than a plain value: to characters, to words, and to bytes. */
    private static final int LINE_COPIES = 4;

    private final InputStream in;
    private final int lineBytesMax;
    private final byte[] piece;
    private int lineNumber;

    /**
     * Reads short lines, such as passwords, byte by byte. It never reads past the newline, so
     * another reader can continue from there.
     */
    public InputLines(InputStream in) {
        this(in, ANSWER_BYTES_MAX);
    }

    InputLines(InputStream in, int lineBytesMax) {
        this.in = in;
        this.lineBytesMax = lineBytesMax;
        this.piece = new byte[in.markSupported() ? 1024 : 1];
    }

    /**
     * Reads lines that may contain large values. It reads ahead, so use {@link #rest} afterwards.
     */
    public static InputLines buffered(InputStream in) {
        return new InputLines(
                new BufferedInputStream(in), BoundedInput.valueBytesMax() / LINE_COPIES);
    }

    /** The input after the last line that was read. */
    public InputStream rest() {
        return in;
    }

    /**
     * Returns the next line without its line ending, or null at the end of the input. The last line
     * does not need a newline. A byte order mark before the first line is dropped.
     *
     * @throws IOException if reading fails, the line is too long, or the input begins with the byte
     *     order mark of UTF-16
     */
    public @Nullable String next() throws IOException {
        ByteArrayOutputStream line = new ByteArrayOutputStream();
        int count = readPiece();
        if (count < 0) {
            return null;
        }
        for (; count >= 0; count = readPiece()) {
            boolean endsLine = piece[count - 1] == '\n';
            line.write(piece, 0, endsLine ? count - 1 : count);
            if (line.size() > lineBytesMax) {
                throw new IOException(
                        "line "
                                + (lineNumber + 1)
                                + " of the input is longer than "
                                + BoundedInput.sizeText(lineBytesMax));
            }
            if (endsLine) {
                break;
            }
        }
        byte[] bytes = line.toByteArray();
        String text = RawText.decode(bytes);
        if (++lineNumber == 1) {
            if (isUtf16(bytes)) {
                throw new IOException("the input is UTF-16 text; save it as UTF-8");
            }
            text = text.startsWith("\uFEFF") ? text.substring(1) : text;
        }
        return text.endsWith("\r") ? text.substring(0, text.length() - 1) : text;
    }

    /** Reads into {@link #piece}, but not past a newline. Returns the length; -1 at the end. */
    private int readPiece() throws IOException {
        in.mark(piece.length);
        int count = in.read(piece);
        for (int i = 0; i < count - 1; i++) {
            if (piece[i] == '\n') {
                in.reset();
                in.skipNBytes(i + 1L);
                return i + 1;
            }
        }
        return count;
    }

    private static boolean isUtf16(byte[] start) {
        int mark = start.length < 2 ? 0 : (start[0] & 0xFF) << Byte.SIZE | (start[1] & 0xFF);
        return mark == 0xFFFE || mark == 0xFEFF;
    }

    /** Returns the number of the last line that was read. The first line is 1. */
    public int lineNumber() {
        return lineNumber;
    }
}
