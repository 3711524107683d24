package dev.plinth.walio.check;

/**
 * Whether ext4 fast commits are in use. With this feature, the journal records small changes
 * instead of whole blocks. Some kernels lose synced data with it.
 */
public enum FastCommit {
    /**
     * On, according to the superblock, the kernel's options, or the kernel's count of fast commits.
     */
    ON,
    /**
     * Off: the superblock says so, the file system has no journal, or the kernel's count of fast
     * commits is still 0 after a sync.
     */
    OFF,
    /** None of the sources that this process can read shows whether it is on. */
    UNKNOWN
}
