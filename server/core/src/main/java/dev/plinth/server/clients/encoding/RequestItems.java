package dev.plinth.server.clients.encoding;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.WireFormat;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.apply.RequestValidator;
import dev.plinth.server.state.result.RefusedException;
import java.io.IOException;

/**
 * Counts the <em>items</em> of an encoded request, which are the elements of its lists at any
 * depth. An item can take two bytes on the wire, and a hundred times as much when it is decoded. So
 * this runs before a request is decoded, and allocates nothing for an item.
 */
public final class RequestItems {
    /** The heap for one decoded compare or operation, without its keys and values. */
    public static final int DECODED_BYTES = 200;

    /**
     * The most items of a request other than a transaction. These are URLs of one member, or the
     * filters of a watcher, of which there are two.
     */
    static final int LIST_ITEMS_MAX = 256;

    private RequestItems() {}

    /**
     * Returns the number of compares and operations in a transaction, including nested ones.
     *
     * @throws RefusedException if there are more than {@code itemsMax}
     */
    public static int countInTxn(byte[] array, int offset, int length, int itemsMax)
            throws RefusedException {
        int items = count(TxnRequest.getDescriptor(), array, offset, length);
        if (items > itemsMax) {
            throw RefusedException.of(
                    EtcdError.TOO_MANY_OPERATIONS,
                    EtcdError.TOO_MANY_OPERATIONS.text()
                            + ": it has "
                            + items
                            + " compares and operations, including nested ones, and the server's memory allows "
                            + itemsMax
                            + "; split it, or give the server more memory");
        }
        return items;
    }

    /** Throws a {@code StatusRuntimeException} if the request is malformed. */
    static int count(Descriptor type, byte[] array, int offset, int length) {
        return count(type, CodedInputStream.newInstance(array, offset, length));
    }

    /**
     * Counts the items of any message. Throws a {@code StatusRuntimeException} if it is malformed.
     */
    public static int count(Descriptor type, CodedInputStream in) {
        in.setRecursionLimit(RequestValidator.NESTED_MESSAGES_MAX);
        try {
            return count(type, in, /* depth= */ 0);
        } catch (IOException e) {
            throw RequestDecoder.malformed(e);
        }
    }

    private static int count(Descriptor type, CodedInputStream in, int depth) throws IOException {
        int items = 0;
        for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
            FieldDescriptor field = type.findFieldByNumber(WireFormat.getTagFieldNumber(tag));
            boolean isDelimited =
                    WireFormat.getTagWireType(tag) == WireFormat.WIRETYPE_LENGTH_DELIMITED;
            if (field != null && field.isPackable() && isDelimited) {
                // Each number of a packed list has at least one byte.
                int bytes = in.readRawVarint32();
                in.skipRawBytes(bytes);
                items += bytes;
                continue;
            }
            items += field != null && field.isRepeated() ? 1 : 0;
            // The parser refuses a deeper request.
            if (field != null
                    && field.getType() == FieldDescriptor.Type.MESSAGE
                    && isDelimited
                    && depth < RequestValidator.NESTED_MESSAGES_MAX) {
                int outerLimit = in.pushLimit(in.readRawVarint32());
                items += count(field.getMessageType(), in, depth + 1);
                in.popLimit(outerLimit);
            } else {
                var _ = in.skipField(tag);
            }
        }
        return items;
    }
}
