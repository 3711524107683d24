package dev.plinth.server.clients.encoding;

import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.WireFormat;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.mvcc.watch.WatchEvents;
import dev.plinth.server.state.result.ResponseBody;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The body of a watch response with events: the watch id, whether it is a fragment, and the shared
 * bytes of the events.
 *
 * @param watchId the watcher
 * @param fragment whether the next response continues this one
 * @param events encoded {@code mvccpb.Event}s
 * @param joined all of these events in one array, each with its tag and length as a field of the
 *     response; null if no such array exists
 * @param size encoded size
 */
@SuppressWarnings("ArrayRecordComponent") // shared bytes, and bodies are never compared
public record WatchBody(
        long watchId, boolean fragment, List<byte[]> events, byte @Nullable [] joined, int size)
        implements ResponseBody {

    public static WatchBody of(long watchId, boolean fragment, List<byte[]> events) {
        long size = prefixSize(watchId, fragment);
        for (byte[] event : events) {
            size += fieldSize(event.length);
        }
        return new WatchBody(watchId, fragment, events, /* joined= */ null, Math.toIntExact(size));
    }

    /** Creates a body with all of the events, without their previous key-value pairs. */
    public static WatchBody of(long watchId, WatchEvents events) {
        byte[] joined = events.joined();
        if (joined == null) {
            return of(watchId, /* fragment= */ false, events.encoded());
        }
        int size = prefixSize(watchId, /* fragment= */ false) + joined.length;
        return new WatchBody(watchId, /* fragment= */ false, events.encoded(), joined, size);
    }

    /**
     * The array that forms the last bytes of the encoded body, so that the transport can send it
     * without a copy: {@code joined}, or the only event without its tag and length. Other watchers
     * share this array. Null if the events are in several arrays.
     */
    byte @Nullable [] sharedEventBytes() {
        return joined == null && events.size() == 1 ? events.getFirst() : joined;
    }

    /** How much an event adds to the size of a response. */
    public static int fieldSize(int eventBytes) {
        return 1 + CodedOutputStream.computeUInt32SizeNoTag(eventBytes) + eventBytes;
    }

    /** The size of the fields before the events. */
    private static int prefixSize(long watchId, boolean fragment) {
        return (watchId == 0
                        ? 0
                        : CodedOutputStream.computeInt64Size(
                                WatchResponse.WATCH_ID_FIELD_NUMBER, watchId))
                + (fragment
                        ? CodedOutputStream.computeBoolSize(
                                WatchResponse.FRAGMENT_FIELD_NUMBER, true)
                        : 0);
    }

    @Override
    public void writeTo(CodedOutputStream out) throws IOException {
        if (watchId != 0) {
            out.writeInt64(WatchResponse.WATCH_ID_FIELD_NUMBER, watchId);
        }
        if (fragment) {
            out.writeBool(WatchResponse.FRAGMENT_FIELD_NUMBER, true);
        }
        if (joined != null) {
            out.writeRawBytes(joined);
            return;
        }
        for (byte[] event : events) {
            out.writeTag(WatchResponse.EVENTS_FIELD_NUMBER, WireFormat.WIRETYPE_LENGTH_DELIMITED);
            out.writeUInt32NoTag(event.length);
            out.writeRawBytes(event);
        }
    }
}
