package dev.plinth.lab.load;

import com.google.protobuf.WireFormat;
import dev.plinth.api.etcdserverpb.WatchResponse;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.io.IOException;

/**
 * Counts the events of a watch stream directly in the bytes of its frames. It reads only the tags
 * and lengths of a response's fields, and copies nothing. Otherwise the client would cost as much
 * as the server, and the benchmark would measure the client.
 */
final class WatchEventCounter implements LoadStream.Listener {
    /** Receives the counts of each frame. */
    interface Tally {
        /** Reports new confirmations of watches and new events. */
        void add(int created, int events);

        /** The stream or one of its watches ended. */
        void failed(String reason);
    }

    private final Tally tally;

    // A frame may end anywhere, so the position in the current message is kept here.
    private int prefixBytes;
    private int messageLength;
    private long messageLeft;
    private long varint;
    private int shift;
    private long toSkip;

    /** The tag of the field whose value or length comes next; 0 if a tag comes next. */
    private int tag;

    private int created;
    private int events;

    WatchEventCounter(Tally tally) {
        this.tally = tally;
    }

    @Override
    public void data(ByteBuf bytes) throws IOException {
        created = 0;
        events = 0;
        while (bytes.isReadable()) {
            if (toSkip > 0) {
                int count = (int) Math.min(toSkip, bytes.readableBytes());
                bytes.skipBytes(count);
                toSkip -= count;
            } else if (messageLeft == 0) {
                prefixByte(bytes.readByte());
            } else {
                messageLeft--;
                varintByte(bytes.readByte());
            }
        }
        tally.add(created, events);
    }

    @Override
    public void ended(Status status) {
        tally.failed("a stream ended with " + LoadHeaderCodec.text(status));
    }

    private void prefixByte(byte next) {
        // The prefix is a flag byte and four bytes of length. Those four shift the flag and the
        // previous length out of the int.
        messageLength = (messageLength << Byte.SIZE) | Byte.toUnsignedInt(next);
        if (++prefixBytes == LoadStream.PREFIX_BYTES) {
            prefixBytes = 0;
            messageLeft = Integer.toUnsignedLong(messageLength);
        }
    }

    private void varintByte(byte next) throws IOException {
        varint |= (next & 0x7fL) << shift;
        shift += 7;
        if (next < 0) {
            // The highest bit says that the varint has further bytes.
            return;
        }
        if (tag == 0) {
            tag = (int) varint;
        } else {
            field(varint);
            tag = 0;
        }
        varint = 0;
        shift = 0;
    }

    private void field(long valueOrLength) throws IOException {
        int number = WireFormat.getTagFieldNumber(tag);
        int type = WireFormat.getTagWireType(tag);
        if (type == WireFormat.WIRETYPE_LENGTH_DELIMITED) {
            if (valueOrLength < 0 || valueOrLength > messageLeft) {
                throw new IOException("a field of a watch response is longer than the response");
            }
            toSkip = valueOrLength;
            messageLeft -= valueOrLength;
            events += number == WatchResponse.EVENTS_FIELD_NUMBER ? 1 : 0;
        } else if (type != WireFormat.WIRETYPE_VARINT) {
            throw new IOException("a watch response has a field of wire type " + type);
        } else if (valueOrLength != 0 && number == WatchResponse.CREATED_FIELD_NUMBER) {
            created++;
        } else if (valueOrLength != 0 && number == WatchResponse.CANCELED_FIELD_NUMBER) {
            tally.failed("the server canceled a watch");
        }
    }
}
