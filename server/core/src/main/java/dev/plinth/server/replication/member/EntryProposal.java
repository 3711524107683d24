package dev.plinth.server.replication.member;

import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.RequestHeader;
import dev.plinth.server.state.apply.EntryWriter;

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

    /**
     * Encodes a <em>probe</em>: an entry that only lists the alarms, and so changes nothing, in
     * etcd and in every release of Plinth.
     */
    public static byte[] probeEntry(long requestId) {
        return EntryWriter.encode(
                InternalRaftRequest.ALARM_FIELD_NUMBER,
                AlarmRequest.newBuilder().setAction(AlarmRequest.AlarmAction.GET).build(),
                RequestHeader.newBuilder().setID(requestId).build());
    }
}
