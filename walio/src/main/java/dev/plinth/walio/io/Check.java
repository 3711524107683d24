package dev.plinth.walio.io;

import java.util.Locale;

/**
 * Checks invariants in production, where {@code assert} is off. A check that holds allocates
 * nothing. One that fails throws {@link IllegalStateException}: that ends the current call or
 * transaction, and on one of a member's loops it stops the member.
 *
 * <p>So use a check where stopping does less harm than going on: before a wrong value reaches a
 * disk or a peer. Do not use it for input, or for figures that are only reported. Take care in code
 * that applies an entry: all members apply it, so a failure stops the whole cluster, and does so
 * again after each restart.
 */
public final class Check {
    private Check() {}

    /** Throws with this message unless the condition holds. */
    public static void that(boolean holds, String message) {
        if (!holds) {
            throw new IllegalStateException(message);
        }
    }

    /** Throws unless the condition holds. The message has one {@code %d} for the number. */
    public static void that(boolean holds, String format, long number) {
        if (!holds) {
            throw new IllegalStateException(String.format(Locale.ROOT, format, number));
        }
    }

    /** Throws unless the condition holds. The message has a {@code %d} for each number. */
    public static void that(boolean holds, String format, long first, long second) {
        if (!holds) {
            throw new IllegalStateException(String.format(Locale.ROOT, format, first, second));
        }
    }
}
