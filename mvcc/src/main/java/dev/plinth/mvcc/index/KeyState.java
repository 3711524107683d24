package dev.plinth.mvcc.index;

/** The state of a key at a revision. A mutable output parameter, owned by the caller. */
public final class KeyState {
    /** Main revision of the last change, which is the revision of its transaction. */
    public long modRevision;

    /** Sub-revision of the last change: its number within its transaction. */
    public int subRevision;

    /** Main revision of the put that created the key. */
    public long createRevision;

    /** Number of puts since the key was created. */
    public long version;
}
