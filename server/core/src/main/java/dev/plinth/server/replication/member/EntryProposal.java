package dev.plinth.server.replication.member;

/** A proposal with its entry as bytes. Subclasses handle the result. Immutable. */
public abstract class EntryProposal implements Proposal {
    private final long requestId;
    private final byte[] entry;
    private final int entryLength;

    /** Uses the whole array. Do not change it afterwards. */
    protected EntryProposal(long requestId, byte[] entry) {
        this(requestId, entry, entry.length);
    }

    /** Uses the start of the array. Do not change it afterwards. */
    protected EntryProposal(long requestId, byte[] entry, int entryLength) {
        this.requestId = requestId;
        this.entry = entry;
        this.entryLength = entryLength;
    }

    @Override
    public final long requestId() {
        return requestId;
    }

    @Override
    public final byte[] entry() {
        return entry;
    }

    @Override
    public final int entryLength() {
        return entryLength;
    }
}
