package dev.plinth.pagestore;

/**
 * When a commit reaches stable storage. This copy of the enum remains for programs written for
 * release 0.1.0.
 *
 * @deprecated use {@link dev.plinth.pagestore.options.Durability}
 */
@Deprecated(since = "0.2.0")
public enum Durability {
    EVERY_COMMIT,
    AT_CHECKPOINT,
    NEVER
}
