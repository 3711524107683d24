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
    /** Receives the counts of each HTTP/2 frame. */
    interface Sink {
        /** Reports new confirmations of watches and new events. */
        void add(int createdWatches, int events);

        /** The stream or one of its watches ended. */
        void failed(String reason);
    }

    private final Sink sink;

    // A frame may end anywhere, so the position in the current message is kept here.
    private int prefixBytesRead;
    private int messageLength;
    private long messageBytesLeft;
    private long varint;
    private int shift;
    private long bytesToSkip;

    /** The tag of the field whose value or length comes next; 0 if a tag comes next. */
    private int tag;

    private int createdWatches;
    private int events;

    WatchEventCounter(Sink sink) {
        this.sink = sink;
    }

    @Override
    public void onData(ByteBuf bytes) throws IOException {
        createdWatches = 0;
        events = 0;
        while (bytes.isReadable()) {
            if (bytesToSkip > 0) {
                int count = (int) Math.min(bytesToSkip, bytes.readableBytes());
                bytes.skipBytes(count);
                bytesToSkip -= count;
            } else if (messageBytesLeft == 0) {
                readPrefixByte(bytes.readByte());
            } else {
                messageBytesLeft--;
                readVarintByte(bytes.readByte());
            }
        }
        sink.add(createdWatches, events);
    }

    @Override
    public void onEnd(Status status) {
        sink.failed("a stream ended with " + LoadHeaderCodec.text(status));
    }

    private void readPrefixByte(byte next) {
        // The prefix is a flag byte and four bytes of length. messageLength needs no reset: an int
        // keeps only the last four bytes that were shifted in.
        messageLength = (messageLength << Byte.SIZE) | Byte.toUnsignedInt(next);
        if (++prefixBytesRead == LoadStream.PREFIX_BYTES) {
            prefixBytesRead = 0;
            messageBytesLeft = Integer.toUnsignedLong(messageLength);
        }
    }

    private void readVarintByte(byte next) throws IOException {
        varint |= (next & 0x7fL) << shift;
        shift += 7;
        if (next < 0) {
            // The highest bit says that the varint has further bytes.
            return;
        }
        if (tag == 0) {
            tag = (int) varint;
        } else {
            onField(varint);
            tag = 0;
        }
        varint = 0;
        shift = 0;
    }

    private void onField(long valueOrLength) throws IOException {
        int number = WireFormat.getTagFieldNumber(tag);
        int type = WireFormat.getTagWireType(tag);
        if (type == WireFormat.WIRETYPE_LENGTH_DELIMITED) {
            if (valueOrLength < 0 || valueOrLength > messageBytesLeft) {
                throw new IOException("a field of a watch response is longer than the response");
            }
            bytesToSkip = valueOrLength;
            messageBytesLeft -= valueOrLength;
            events += number == WatchResponse.EVENTS_FIELD_NUMBER ? 1 : 0;
        } else if (type != WireFormat.WIRETYPE_VARINT) {
            throw new IOException("a watch response has a field of wire type " + type);
        } else if (valueOrLength != 0 && number == WatchResponse.CREATED_FIELD_NUMBER) {
            createdWatches++;
        } else if (valueOrLength != 0 && number == WatchResponse.CANCELED_FIELD_NUMBER) {
            sink.failed("the server canceled a watch");
        }
    }
}
