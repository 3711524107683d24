package dev.plinth.server.replication.peer.codec;

import dev.plinth.raft.Bytes;
import dev.plinth.raft.Entry;
import dev.plinth.raft.Message;
import dev.plinth.raft.WireForm;
import io.netty.buffer.ByteBuf;
import java.util.List;

/**
 * Encodes the append stream ("msgapp v2"). The type is one byte; all other integers have 8 bytes,
 * big-endian.
 *
 * <pre>
 *  0                                                    link heartbeat
 *  1 | count | count times ( length | entry ) | commit  append that continues the previous one
 *  2 | length | raftpb.Message                          any append
 * </pre>
 *
 * <p>A link heartbeat only keeps an idle connection alive. Both sides remember the term and the
 * last index of the previous append, so a frame of type 1 omits them.
 */
final class AppendEncoder implements StreamEncoder {
    // The types of frames, in the order of the table above.
    static final int LINK_HEARTBEAT = 0;
    static final int CONTINUATION = 1;
    static final int WHOLE = 2;

    private final WireForm form;
    private final byte[] header = new byte[Entry.HEADER_SIZE_MAX];
    private long previousTerm;
    private long previousLastIndex;

    /**
     * @param form the etcd release whose encoding of entries to use
     */
    AppendEncoder(WireForm form) {
        this.form = form;
    }

    @Override
    public void encode(Message message, ByteBuf out) {
        boolean isContinuation =
                previousLastIndex == message.index()
                        && previousTerm == message.logTerm()
                        && message.logTerm() == message.term();
        if (isContinuation) {
            encodeContinuation(message, out);
            return;
        }
        out.writeByte(WHOLE);
        out.writeLong(message.encodedSize(form));
        message.writeTo(new BufferSink(out), form);
        previousTerm = message.term();
        previousLastIndex = message.index() + message.entries().size();
    }

    private void encodeContinuation(Message message, ByteBuf out) {
        List<Entry> entries = message.entries();
        out.writeByte(CONTINUATION);
        out.writeLong(entries.size());
        for (int i = 0; i < entries.size(); i++) {
            Entry entry = entries.get(i);
            out.writeLong(entry.encodedSize());
            // A contiguous entry already has its header and data encoded in one array.
            if (entry.isContiguous()) {
                Bytes encoded = entry.encoded();
                out.writeBytes(encoded.array(), encoded.offset(), encoded.length());
            } else {
                out.writeBytes(header, 0, entry.writeHeader(header, 0));
                if (entry.dataLength() > 0) {
                    out.writeBytes(entry.dataArray(), entry.dataOffset(), entry.dataLength());
                }
            }
        }
        out.writeLong(message.commit());
        previousLastIndex += entries.size();
    }

    @Override
    public void encodeLinkHeartbeat(ByteBuf out) {
        out.writeByte(LINK_HEARTBEAT);
    }
}
