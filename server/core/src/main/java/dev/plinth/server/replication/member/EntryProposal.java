package dev.plinth.server.replication.member;

/** A proposal with its entry as bytes. Subclasses handle the result. Immutable. */
public abstract class EntryProposal implements Proposal {
    private final long requestId;
    private final byte[] entry;

    /** Uses the whole array. Do not change it afterwards. */
    protected EntryProposal(long requestId, byte[] entry) {
        this.requestId = requestId;
        this.entry = entry;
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
        return entry.length;
    }
}
