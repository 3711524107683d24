package dev.plinth.pagestore;

/**
 * How a commit chooses among the free pages. This copy of the enum remains for programs written for
 * release 0.1.0.
 *
 * @deprecated use {@link dev.plinth.pagestore.options.FreelistKind}
 */
@Deprecated(since = "0.2.0")
public enum FreelistKind {
    ARRAY,
    BITMAP
}
