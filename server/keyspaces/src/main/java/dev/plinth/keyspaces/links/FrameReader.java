package dev.plinth.keyspaces.links;

import dev.plinth.raft.Message;
import dev.plinth.server.replication.peer.codec.MessageDecoder;
import dev.plinth.server.replication.peer.codec.SplitFieldReader;
import dev.plinth.server.replication.peer.codec.StreamDecoder;
import dev.plinth.server.replication.peer.codec.StreamFormatException;
import io.netty.buffer.ByteBuf;
import org.jspecify.annotations.Nullable;

/**
 * Parses the frames that arrive on one connection of a link between members. Its bytes may be split
 * at any point.
 */
final class FrameReader {
    /** Gets the frames. */
    interface Handler {
        /**
         * Handles a complete frame.
         *
         * @param frame only valid during the call
         * @param message null unless this kind of frame has one
         */
        void handle(LinkFrame frame, @Nullable Message message) throws StreamFormatException;
    }

    private static final LinkFrame.Kind[] KINDS = LinkFrame.Kind.values();
    private static final int HEADER_LONGS = LinkFrame.HEADER_BYTES / Long.BYTES;

    private final SplitFieldReader fields = new SplitFieldReader(StreamDecoder.FRAME_BYTES_MAX);
    private final LinkFrame frame = new LinkFrame();
    private final Handler handler;
    private int headerLongsRead;

    FrameReader(Handler handler) {
        this.handler = handler;
    }

    /**
     * Consumes all bytes, and passes each complete frame to the handler. After an exception, the
     * reader must not be used again.
     */
    void read(ByteBuf in) throws StreamFormatException {
        while (true) {
            while (headerLongsRead < HEADER_LONGS) {
                if (!fields.readNumber(in)) {
                    return;
                }
                storeHeaderLong(fields.takeNumber());
            }
            Message message = null;
            if (hasMessage()) {
                byte[] encoded = fields.readPayload(in);
                if (encoded == null) {
                    return;
                }
                message = MessageDecoder.decodeMessage(encoded);
            }
            headerLongsRead = 0;
            handler.handle(frame, message);
        }
    }

    private boolean hasMessage() {
        return frame.kind == LinkFrame.Kind.MESSAGE || frame.kind == LinkFrame.Kind.DATA;
    }

    private void storeHeaderLong(long number) throws StreamFormatException {
        switch (headerLongsRead++) {
            case 0 -> {
                int kind = (int) (number >>> LinkFrame.SEQUENCE_BITS);
                if (kind >= KINDS.length) {
                    throw new StreamFormatException("unknown kind of frame " + kind);
                }
                frame.kind = KINDS[kind];
                frame.sequence = number & ((1L << LinkFrame.SEQUENCE_BITS) - 1);
            }
            case 1 -> frame.clusterId = number;
            case 2 -> {
                // A run is a number that identifies one start of a replica.
                frame.senderRun = (int) (number >>> Integer.SIZE);
                frame.receiverRun = (int) number;
            }
            default -> {
                frame.value = number;
                if (hasMessage()) {
                    fields.beginPayload(number);
                }
            }
        }
    }
}
