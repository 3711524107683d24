package dev.plinth.pagestore.freelist;

import dev.plinth.pagestore.format.Bytes;
import dev.plinth.walio.io.Check;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;

/**
 * A set of page ids, stored as a growing bitmap with one bit per page of the file. Searches examine
 * 64 pages at a time. Searching the whole bitmap of a 4 GiB file with pages of 4 KiB takes about
 * ten microseconds, however fragmented it is.
 *
 * <p>A <em>run</em> is a number of adjacent pages. Page 0 is never a member, so a result of 0 means
 * "none". Java's shifts of a long use only the distance modulo 64, so {@code 1L << page} is the
 * page's bit within its word.
 */
final class PageSet {
    private long[] words = new long[16];

    boolean contains(long page) {
        int word = (int) (page >>> 6);
        return word < words.length && (words[word] & 1L << page) != 0;
    }

    /** Adds a page. Returns false if the set already contained it. */
    boolean add(long page) {
        int word = Math.toIntExact(page >>> 6);
        if (word >= words.length) {
            words = Arrays.copyOf(words, Math.max(word + 1, words.length * 2));
        }
        boolean added = (words[word] & 1L << page) == 0;
        words[word] |= 1L << page;
        return added;
    }

    void remove(long page) {
        int word = (int) (page >>> 6);
        if (word < words.length) {
            words[word] &= ~(1L << page);
        }
    }

    /** An exclusive upper bound for all members. */
    long end() {
        return (long) words.length << 6;
    }

    void clear() {
        Arrays.fill(words, 0);
    }

    /** The first member at or after {@code from}; 0 if there is none. */
    long next(long from) {
        int word = (int) (from >>> 6);
        if (word >= words.length) {
            return 0;
        }
        long bits = words[word] & -1L << from;
        while (bits == 0) {
            if (++word == words.length) {
                return 0;
            }
            bits = words[word];
        }
        return ((long) word << 6) + Long.numberOfTrailingZeros(bits);
    }

    /** The first page at or after {@code from} that is not a member, or {@code limit}. */
    long nextAbsent(long from, long limit) {
        long page = from;
        while (page < limit) {
            int word = (int) (page >>> 6);
            long absent = word < words.length ? ~words[word] & -1L << page : -1L << page;
            if (absent != 0) {
                return Math.min(limit, ((long) word << 6) + Long.numberOfTrailingZeros(absent));
            }
            page = (long) (word + 1) << 6;
        }
        return limit;
    }

    /** The first page of the run that contains {@code page}, which must be in the set. */
    long runStart(long page) {
        int word = (int) (page >>> 6);
        long absent = ~words[word] & ~(-1L << page);
        while (absent == 0) {
            if (--word < 0) {
                return 0;
            }
            absent = ~words[word];
        }
        return ((long) word << 6) + 64 - Long.numberOfLeadingZeros(absent);
    }

    /**
     * The start of the first run of {@code length} members at or after {@code from}; 0 if there is
     * none.
     */
    long findRun(long from, long length) {
        Check.that(length > 0, "a run of %d pages", length);
        long membersBefore = 0; // number of members directly before the current word
        int first = (int) (from >>> 6);
        for (int i = first; i < words.length; i++) {
            long word = i == first ? words[i] & -1L << from : words[i];
            if (word == 0) {
                membersBefore = 0;
                continue;
            }
            long lowMembers = Long.numberOfTrailingZeros(~word);
            if (membersBefore + lowMembers >= length) {
                return ((long) i << 6) - membersBefore;
            }
            if (lowMembers == 64) {
                membersBefore += 64;
                continue;
            }
            if (length < 64) {
                long starts = runStarts(word, (int) length);
                if (starts != 0) {
                    return ((long) i << 6) + Long.numberOfTrailingZeros(starts);
                }
            }
            membersBefore = Long.numberOfLeadingZeros(~word);
        }
        return 0;
    }

    /** The bits of a word at which a run of this length begins. */
    private static long runStarts(long word, int length) {
        long starts = word;
        int covered = 1; // each bit of starts begins a run of at least this length
        while (covered < length) {
            int step = Math.min(covered, length - covered);
            starts &= starts >>> step;
            covered += step;
        }
        return starts;
    }

    /** Writes the members as longs in ascending order. Returns their number. */
    long copyTo(MemorySegment target, long offset) {
        long at = offset;
        for (int word = 0; word < words.length; word++) {
            for (long bits = words[word]; bits != 0; bits &= bits - 1) {
                target.set(Bytes.LONG, at, ((long) word << 6) + Long.numberOfTrailingZeros(bits));
                at += Long.BYTES;
            }
        }
        return (at - offset) / Long.BYTES;
    }

    /** The members in ascending order. */
    long[] toArray() {
        int count = 0;
        for (long word : words) {
            count += Long.bitCount(word);
        }
        long[] pages = new long[count];
        copyTo(MemorySegment.ofArray(pages), 0);
        return pages;
    }
}
