package dev.plinth.walio.check;

/**
 * Whether ext4 fast commits are in use. With this feature, the journal records small changes
 * instead of whole blocks. Some kernels lose synced data with it.
 */
public enum FastCommit {
    /** On, according to the superblock, the kernel's options, or the commits it has counted. */
    ON,
    /**
     * Off, according to the superblock, the missing journal, or a sync that left the counters at 0.
     */
    OFF,
    /** None of the sources that this process can read shows whether it is on. */
    UNKNOWN
}
