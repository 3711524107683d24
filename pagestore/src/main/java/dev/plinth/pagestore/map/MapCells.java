package dev.plinth.pagestore.map;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Base64;
import java.util.zip.GZIPOutputStream;

/**
 * Encodes a {@link PageMap} as the cells of the picture that {@link PageMapHtml} draws. A cell
 * represents one page or, in a large file, several adjacent pages, to limit the number of cells.
 *
 * <pre>
 *  byte   0                      8       9        11
 *        +----------------------+-------+---------+
 *        | share of each kind   | fill  | bucket  |
 *        +----------------------+-------+---------+
 * </pre>
 *
 * <p>Shares are in 255ths of the cell, in the order of {@link PageKind}; a kind that occurs has a
 * share of at least one. The field "fill" says how full the cell's tree pages are on average, in
 * 255ths. The field "bucket" is the index of a top-level bucket plus one, little-endian, or 0 for
 * the root bucket and for cells without tree pages. It names the bucket that has more than half of
 * the cell's tree pages. If no bucket has that many, it names the bucket of any of these pages.
 */
final class MapCells {
    /** Nobody could distinguish more cells on a screen. */
    static final int CELLS_MAX = 32768;

    private static final int KINDS = PageKind.COUNT;
    private static final int CELL_BYTES = KINDS + 3;
    private static final int SHARE_MAX = 255;

    private final PageMap map;
    private final int pagesPerCell;
    private final int count;

    MapCells(PageMap map) {
        this.map = map;
        int pages = 1;
        while ((map.pageCount() + (long) pages - 1) / pages > CELLS_MAX) {
            pages *= 2;
        }
        this.pagesPerCell = pages;
        this.count = (int) ((map.pageCount() + (long) pages - 1) / pages);
    }

    int pagesPerCell() {
        return pagesPerCell;
    }

    int count() {
        return count;
    }

    /** All cells, compressed and encoded as text. */
    String encoded() {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (GZIPOutputStream packed = new GZIPOutputStream(bytes)) {
            byte[] cell = new byte[CELL_BYTES];
            for (int i = 0; i < count; i++) {
                encodeCell(cell, i);
                packed.write(cell);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return Base64.getEncoder().encodeToString(bytes.toByteArray());
    }

    /** Overwrites {@code cell} with the bytes of the cell at {@code index}. */
    private void encodeCell(byte[] cell, int index) {
        int from = index * pagesPerCell;
        int to = (int) Math.min(map.pageCount(), from + (long) pagesPerCell);
        int[] counts = new int[KINDS];
        long fillSum = 0;
        int treePages = 0;
        int candidateBucket = 0;
        int votes = 0;
        for (int page = from; page < to; page++) {
            PageKind kind = map.kind(page);
            counts[kind.code()]++;
            if (kind.isTree()) {
                fillSum += map.fill(page);
                treePages++;
                // This is the Boyer-Moore majority vote: if a bucket has more than half of the
                // pages, it is the candidate at the end.
                int bucket = map.bucket(page);
                if (votes == 0) {
                    candidateBucket = bucket;
                }
                votes += bucket == candidateBucket ? 1 : -1;
            }
        }
        int pages = to - from;
        for (int kind = 0; kind < KINDS; kind++) {
            int share = (int) ((long) counts[kind] * SHARE_MAX / pages);
            cell[kind] = (byte) (counts[kind] > 0 ? Math.max(1, share) : 0);
        }
        cell[KINDS] = (byte) (treePages == 0 ? 0 : fillSum / treePages);
        cell[KINDS + 1] = (byte) candidateBucket;
        cell[KINDS + 2] = (byte) (candidateBucket >>> 8);
    }
}
