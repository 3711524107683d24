package dev.plinth.server.replication.peer.codec;

import dev.plinth.raft.WireForm;

/** The two permanent streams that each member has to every other one. */
public enum StreamKind {
    /** Carries all messages except appends, and appends too while the append stream is down. */
    MESSAGE("message"),
    /** Carries only appends, in a format that omits what the receiver already knows. */
    APPEND("msgapp");

    private final String path;

    StreamKind(String path) {
        this.path = path;
    }

    /** The name in the request's path. */
    public String path() {
        return path;
    }

    public StreamEncoder newEncoder(WireForm form) {
        return this == MESSAGE ? new MessageEncoder(form) : new AppendEncoder(form);
    }

    public StreamDecoder newDecoder(long remoteId, long localId) {
        return this == MESSAGE
                ? new MessageDecoder(StreamDecoder.FRAME_BYTES_MAX)
                : new AppendDecoder(remoteId, localId, StreamDecoder.FRAME_BYTES_MAX);
    }
}
