package dev.plinth.pagestore.check;

/**
 * A sign of damage that the consistency check has found in a database file.
 *
 * @param kind type of damage
 * @param page where it was found
 * @param text the description for operators, in bbolt's words where bbolt has them
 */
public record Finding(Kind kind, long page, String text) {
    /** The types of damage. */
    public enum Kind {
        /** The list of free pages contains a page twice. */
        FREED_TWICE,
        /** The list of free pages contains a page that cannot be free. */
        FREE_OUT_OF_RANGE,
        /** Nothing points to the page, but it is not free. */
        UNREACHABLE,
        /** Something points to a page outside the database. */
        OUT_OF_BOUNDS,
        /** Two places point to the page. */
        REFERENCED_TWICE,
        /** The tree contains a free page. */
        REACHABLE_FREED,
        /** The page is neither a branch nor a leaf. */
        WRONG_TYPE,
        /** Keys are out of order, within a page or compared with its parents. */
        KEY_ORDER,
        /** The page is unreadable: its content contradicts itself or its location. */
        UNREADABLE
    }

    @Override
    public String toString() {
        return text;
    }
}
