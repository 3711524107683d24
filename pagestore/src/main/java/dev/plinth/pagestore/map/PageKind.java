package dev.plinth.pagestore.map;

/**
 * What a database page is used for, as a {@link PageMap} shows it. Each kind has a code, which
 * stands for it in the data that the map's HTML page draws.
 */
enum PageKind {
    /** Neither free nor part of a tree. */
    LOST(0),
    META(1),
    FREELIST(2),
    BRANCH(3),
    LEAF(4),
    /** An overflow page of a leaf or branch. */
    OVERFLOW(5),
    FREE(6),
    /** The consistency check has a finding about this page. */
    DAMAGED(7);

    static final int COUNT = 8;

    private final int code;

    PageKind(int code) {
        this.code = code;
    }

    int code() {
        return code;
    }

    /** Whether pages of this kind belong to a tree, so that they have a fill level. */
    boolean isTree() {
        return this == BRANCH || this == LEAF || this == OVERFLOW;
    }

    static PageKind of(int code) {
        return switch (code) {
            case 0 -> LOST;
            case 1 -> META;
            case 2 -> FREELIST;
            case 3 -> BRANCH;
            case 4 -> LEAF;
            case 5 -> OVERFLOW;
            case 6 -> FREE;
            default -> DAMAGED;
        };
    }
}
