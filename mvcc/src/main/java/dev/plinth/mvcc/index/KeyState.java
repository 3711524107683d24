package dev.plinth.mvcc.index;

/** The state of a key at a revision. A mutable output parameter, owned by the caller. */
public final class KeyState {
    /** Main revision of the last change. */
    public long mod;

    public int sub;

    /** Main revision of the put that created the key. */
    public long create;

    /** Number of puts since the key was created. */
    public long version;
}
