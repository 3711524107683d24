package dev.plinth.pagestore.format;

import java.lang.foreign.MemorySegment;

/**
 * Supplies the values for {@code WriteTransaction.append}, each identified by a number. They stay
 * in the source's memory until the commit copies them into their pages, which saves a copy.
 */
public interface ValueSource {
    /** Size of a value in bytes. */
    int length(int number);

    /** Copies a whole value. */
    void copyTo(int number, MemorySegment target, long offset);
}
