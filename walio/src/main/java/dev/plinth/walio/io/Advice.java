package dev.plinth.walio.io;

/** Hints for {@link Mapping#advise} about upcoming accesses. */
public enum Advice {
    /** Default read-ahead. */
    NORMAL(0),
    /** No read-ahead. */
    RANDOM(1),
    /** Aggressive read-ahead. */
    SEQUENTIAL(2),
    /** Read the range now, in the background. */
    WILL_NEED(3),
    /** This mapping's pages may be dropped. */
    DONT_NEED(4),
    /** Read the range now, and wait for it. Linux before 5.14 refuses this. */
    POPULATE_READ(22);

    /** The value of Linux's {@code MADV_} constant. */
    final int value;

    Advice(int value) {
        this.value = value;
    }
}
