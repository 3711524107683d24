package dev.plinth.walio.io;

import java.util.Locale;

/**
 * Checks invariants in production, where {@code assert} is off. A check that holds allocates
 * nothing. One that fails throws {@link IllegalStateException}: that ends the current call or
 * transaction, and on one of a member's loops it stops the member.
 *
 * <p>So check before a wrong value reaches a disk or a peer, where stopping is the smaller harm. Do
 * not check input, or figures that are only reported. Take care while an entry is applied: all
 * members apply it, so a failure stops the whole cluster, and again after each restart.
 */
public final class Check {
    private Check() {}

    /** Throws with this message unless the condition holds. */
    public static void that(boolean holds, String failure) {
        if (!holds) {
            throw new IllegalStateException(failure);
        }
    }

    /** Throws unless the condition holds. The message has one {@code %d} for the number. */
    public static void that(boolean holds, String failure, long number) {
        if (!holds) {
            throw new IllegalStateException(String.format(Locale.ROOT, failure, number));
        }
    }

    /** Throws unless the condition holds. The message has a {@code %d} for each number. */
    public static void that(boolean holds, String failure, long first, long second) {
        if (!holds) {
            throw new IllegalStateException(String.format(Locale.ROOT, failure, first, second));
        }
    }
}
