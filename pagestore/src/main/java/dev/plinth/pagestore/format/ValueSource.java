package dev.plinth.pagestore.format;

import java.lang.foreign.MemorySegment;

/** Numbered values that stay with their owner until a commit copies them into their pages. */
public interface ValueSource {
    /** Size of a value in bytes. */
    int length(int number);

    /** Copies a whole value. */
    void copyTo(int number, MemorySegment target, long offset);
}
