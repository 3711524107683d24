package dev.plinth.tools.compare;

import com.google.protobuf.WireFormat;
import dev.plinth.api.etcdserverpb.WatchResponse;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.handler.codec.CorruptedFrameException;
import java.io.IOException;

/**
 * Counts the events of a watch stream directly in the bytes of its frames. It decodes nothing.
 * Otherwise the client would cost as much as the server, and the benchmark would measure the
 * client.
 */
final class WatchEventCounter implements LoadStream.Listener {
    /** Receives the counts of each message. */
    interface Tally {
        /** Reports new confirmations of watches and new events. */
        void add(int created, int events);

        /** The stream or one of its watches ended. */
        void failed(String reason);
    }

    private final Tally tally;
    private final MessageReader messages = new MessageReader(this::message);

    WatchEventCounter(Tally tally) {
        this.tally = tally;
    }

    @Override
    public void data(ByteBuf bytes) throws IOException {
        messages.add(bytes);
    }

    @Override
    public void ended(Status status) {
        tally.failed("a stream ended with " + HeaderCodec.text(status));
    }

    private void message(ByteBuf in) {
        int created = 0;
        int events = 0;
        while (in.isReadable()) {
            int tag = varint(in);
            switch (WireFormat.getTagFieldNumber(tag)) {
                case WatchResponse.CREATED_FIELD_NUMBER -> created += varint(in); // 1 for true
                case WatchResponse.CANCELED_FIELD_NUMBER -> {
                    if (varint(in) != 0) {
                        tally.failed("the server canceled a watch");
                    }
                }
                case WatchResponse.EVENTS_FIELD_NUMBER -> {
                    events++;
                    in.skipBytes(varint(in));
                }
                default -> skip(in, WireFormat.getTagWireType(tag));
            }
        }
        tally.add(created, events);
    }

    private static void skip(ByteBuf in, int wireType) {
        switch (wireType) {
            case WireFormat.WIRETYPE_VARINT -> varint(in);
            case WireFormat.WIRETYPE_LENGTH_DELIMITED -> in.skipBytes(varint(in));
            default -> throw new CorruptedFrameException("wire type " + wireType);
        }
    }

    /** The low 32 bits of a varint, which are enough for lengths and flags. */
    private static int varint(ByteBuf in) {
        int value = 0;
        for (int shift = 0; shift < Long.SIZE; shift += 7) {
            byte each = in.readByte();
            value |= shift < Integer.SIZE ? (each & 0x7f) << shift : 0;
            if (each >= 0) {
                return value;
            }
        }
        throw new CorruptedFrameException("varint of more than ten bytes");
    }
}
