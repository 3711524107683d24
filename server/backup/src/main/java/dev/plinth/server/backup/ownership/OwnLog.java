package dev.plinth.server.backup.ownership;

import dev.plinth.server.backup.archive.Moment;

/** What a member knows about the latest entries of its own log. */
public interface OwnLog {
    /** Whether the member is known to have applied this very entry. */
    boolean contains(Moment entry);

    /** Whether the entries that the member has applied so far rule this one out. */
    boolean contradicts(Moment entry);

    /** The store's revision after the entries up to an index; 0 if that is unknown. */
    long revisionAt(long index);
}
