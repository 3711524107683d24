package dev.plinth.server.backup.archive;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.PriorityQueue;
import java.util.zip.DeflaterOutputStream;
import java.util.zip.InflaterInputStream;
import org.jspecify.annotations.Nullable;

/**
 * Sorts the file names of a directory in a limited amount of memory. It keeps them compressed, in
 * which form the name of a delta takes about 25 bytes. If they do not all fit, it keeps the first
 * ones. Add all names before taking one.
 */
final class SortedNames {
    /** This many names are sorted at a time. */
    private static final int BATCH_NAMES = 8192;

    /** This many names are compressed together. Each batch has one such piece unpacked. */
    private static final int PIECE_NAMES = 64;

    /** No file name contains this. */
    private static final String SEPARATOR = "/";

    /** Names in order, of which {@code first} is the next one to take. */
    private static final class Piece {
        final byte[] packed;
        String first;
        @Nullable Deque<String> rest;

        Piece(List<String> names) {
            first = names.getFirst();
            ByteArrayOutputStream bytes = new ByteArrayOutputStream();
            try (OutputStream out = new DeflaterOutputStream(bytes)) {
                out.write(String.join(SEPARATOR, names).getBytes(UTF_8));
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            packed = bytes.toByteArray();
        }

        /** Moves to the next name. Returns false if there is none. */
        boolean advance() throws IOException {
            if (rest == null) {
                try (InputStream in = new InflaterInputStream(new ByteArrayInputStream(packed))) {
                    rest =
                            new ArrayDeque<>(
                                    List.of(new String(in.readAllBytes(), UTF_8).split(SEPARATOR)));
                    rest.remove();
                }
            }
            if (rest.isEmpty()) {
                return false;
            }
            first = rest.remove();
            return true;
        }
    }

    private final long bytesMax;
    private final List<String> batch = new ArrayList<>();
    private final PriorityQueue<Piece> pieces =
            new PriorityQueue<>(Comparator.comparing(piece -> piece.first));
    private long bytes;

    /** Names above this one did not fit, or not all of them; null if all did. */
    private @Nullable String lastName;

    /**
     * @param bytesMax the limit for the compressed names
     */
    SortedNames(long bytesMax) {
        this.bytesMax = bytesMax;
    }

    void add(String name) {
        if (fits(name)) {
            batch.add(name);
        }
        if (batch.size() == BATCH_NAMES) {
            packBatch();
        }
    }

    private boolean fits(String name) {
        return lastName == null || name.compareTo(lastName) <= 0;
    }

    private void packBatch() {
        batch.sort(Comparator.naturalOrder());
        for (int from = 0; from < batch.size(); from += PIECE_NAMES) {
            Piece piece =
                    new Piece(batch.subList(from, Math.min(batch.size(), from + PIECE_NAMES)));
            pieces.add(piece);
            bytes += piece.packed.length;
        }
        batch.clear();
        if (bytes > bytesMax) {
            dropLastPieces();
        }
    }

    /** Makes a quarter of the memory free. The last name that stays is the first of a piece. */
    private void dropLastPieces() {
        List<Piece> kept = new ArrayList<>();
        for (bytes = 0; bytes <= bytesMax * 3 / 4; bytes += kept.getLast().packed.length) {
            kept.add(pieces.remove());
        }
        lastName = kept.getLast().first;
        pieces.clear();
        pieces.addAll(kept);
    }

    /** Takes the next name; null after the last one that was kept. */
    @Nullable String next() throws IOException {
        if (!batch.isEmpty()) {
            packBatch();
        }
        Piece piece = pieces.poll();
        if (piece == null || !fits(piece.first)) {
            return null;
        }
        String name = piece.first;
        if (piece.advance()) {
            pieces.add(piece);
        }
        return name;
    }
}
