package dev.plinth.mvcc.index;

import static dev.plinth.mvcc.index.IndexMemory.BYTE;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;

/**
 * Sorts by key the revisions that {@link IndexLoader} has collected. Each revision is a record in
 * native memory. Records with equal keys keep their order.
 *
 * <p>A record is identified by its offset, and begins with four bytes for the key's length, then
 * the key. Sorting skips the common prefix of a range and compares the next eight bytes as one
 * number, a <em>word</em>, with a radix sort of sixteen bits per pass. Only records that are still
 * equal are sorted further by the bytes that follow.
 *
 * <p>If n keys differ in the eight bytes after their common prefix, this takes at most four passes
 * over them, and 24 bytes of heap per record, including the array of offsets.
 */
final class KeySorter {
    /** For fewer records than this, comparing whole keys is faster than a radix sort. */
    private static final int RADIX_SORT_RECORDS_MIN = 512;

    private static final int DIGIT_BITS = 16;
    private static final int RADIX = 1 << DIGIT_BITS;
    private static final ValueLayout.OfLong LONG_BIG_ENDIAN =
            ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.BIG_ENDIAN);

    private final MemorySegment memory;
    private final int[] records;
    private final int[] spareRecords;
    private final long[] words;
    private final long[] spareWords;

    /** For each value of a 16-bit digit, where its next record goes in the current pass. */
    private final int[] starts = new int[RADIX + 1];

    /**
     * @param memory contains the records
     * @param records the offsets of the records, in ascending order. Sorting rearranges this array
     * @param count how many of its elements are in use
     */
    KeySorter(MemorySegment memory, int[] records, int count) {
        this.memory = memory;
        this.records = records;
        this.spareRecords = new int[count];
        this.words = new long[count];
        this.spareWords = new long[count];
    }

    void sort() {
        sort(0, spareRecords.length); // this array has exactly one element per record
    }

    private void sort(int from, int to) {
        if (to - from < RADIX_SORT_RECORDS_MIN) {
            mergeSort(from, to);
            return;
        }
        int common = commonPrefixLength(from, to);
        boolean areAllKeysEqual = true;
        for (int i = from; i < to; i++) {
            areAllKeysEqual &= keyLength(records[i]) == common;
            words[i] = word(records[i], common);
        }
        if (areAllKeysEqual) {
            return;
        }
        sortByWords(from, to);
        if (words[from] == words[to - 1]) {
            // The keys differ, but all words are equal: some keys end where others continue with
            // zeros, which look like our padding.
            mergeSort(from, to);
            return;
        }
        // Sort each run of equal words by the bytes that follow.
        int runStart = from;
        for (int i = from + 1; i <= to; i++) {
            if (i == to || words[i] != words[runStart]) {
                if (i - runStart > 1) {
                    sort(runStart, i);
                }
                runStart = i;
            }
        }
    }

    private int keyLength(int record) {
        return memory.get(IndexMemory.INT, record);
    }

    /** Eight bytes of the key starting at {@code at}, padded with zeros. */
    private long word(int record, int at) {
        int length = keyLength(record);
        if (length - at >= 8) {
            return memory.get(LONG_BIG_ENDIAN, record + 4L + at);
        }
        long word = 0;
        for (int i = 0; i < 8; i++) {
            word =
                    word << 8
                            | (at + i < length ? memory.get(BYTE, record + 4L + at + i) & 0xFF : 0);
        }
        return word;
    }

    private int commonPrefixLength(int from, int to) {
        int first = records[from];
        int common = keyLength(first);
        for (int i = from + 1; i < to && common > 0; i++) {
            int record = records[i];
            common = Math.min(common, keyLength(record));
            long mismatch =
                    MemorySegment.mismatch(
                            memory,
                            first + 4L,
                            first + 4L + common,
                            memory,
                            record + 4L,
                            record + 4L + common);
            common = mismatch < 0 ? common : (int) mismatch;
        }
        return common;
    }

    /** Sorts the words as unsigned numbers, together with their records. Stable. */
    private void sortByWords(int from, int to) {
        long differing = 0;
        for (int i = from; i < to; i++) {
            differing |= words[i] ^ words[from];
        }
        for (int shift = 0; shift < Long.SIZE; shift += DIGIT_BITS) {
            if ((differing >>> shift & (RADIX - 1)) != 0) {
                distribute(from, to, shift);
            }
        }
    }

    /**
     * Does one pass of the radix sort: a stable counting sort by the digit at bit {@code shift}.
     */
    private void distribute(int from, int to, int shift) {
        java.util.Arrays.fill(starts, 0);
        for (int i = from; i < to; i++) {
            starts[(int) (words[i] >>> shift & (RADIX - 1)) + 1]++;
        }
        for (int digit = 1; digit <= RADIX; digit++) {
            starts[digit] += starts[digit - 1];
        }
        for (int i = from; i < to; i++) {
            int at = from + starts[(int) (words[i] >>> shift & (RADIX - 1))]++;
            spareWords[at] = words[i];
            spareRecords[at] = records[i];
        }
        System.arraycopy(spareWords, from, words, from, to - from);
        System.arraycopy(spareRecords, from, records, from, to - from);
    }

    private void mergeSort(int from, int to) {
        if (to - from < 2) {
            return;
        }
        int middle = (from + to) >>> 1;
        mergeSort(from, middle);
        mergeSort(middle, to);
        if (compare(records[middle - 1], records[middle]) <= 0) {
            return;
        }
        System.arraycopy(records, from, spareRecords, from, middle - from);
        int left = from;
        int right = middle;
        for (int at = from; left < middle; at++) {
            records[at] =
                    right == to || compare(spareRecords[left], records[right]) <= 0
                            ? spareRecords[left++]
                            : records[right++];
        }
    }

    private int compare(int a, int b) {
        int lengthA = keyLength(a);
        int lengthB = keyLength(b);
        int common = Math.min(lengthA, lengthB);
        long mismatch =
                MemorySegment.mismatch(
                        memory, a + 4L, a + 4L + common, memory, b + 4L, b + 4L + common);
        return mismatch < 0
                ? Integer.compare(lengthA, lengthB)
                : Byte.compareUnsigned(
                        memory.get(BYTE, a + 4L + mismatch), memory.get(BYTE, b + 4L + mismatch));
    }
}
