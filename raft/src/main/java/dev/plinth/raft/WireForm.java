package dev.plinth.raft;

/**
 * Which etcd release's encoding to produce. Every release can read both forms. The choice only
 * affects the encoded bytes, and therefore the sizes that count towards limits.
 */
public enum WireForm {
    /**
     * Versions 3.5 and 3.6 write every scalar, even zeros, and include a snapshot in every message.
     */
    V3_5,
    /** Version 3.7 omits fields that are not set. */
    V3_7
}
