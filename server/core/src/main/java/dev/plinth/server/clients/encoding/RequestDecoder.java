package dev.plinth.server.clients.encoding;

import static java.util.Objects.requireNonNull;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.DiscardUnknownFieldsParser;
import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import com.google.protobuf.UnsafeByteOperations;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.state.apply.RequestValidator;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;

/**
 * Decodes the requests of a method, and discards their unknown fields. A known field of the wrong
 * type also counts as unknown. It must not get into the log, because etcd members cannot read an
 * entry with such a field.
 */
public final class RequestDecoder<Q> {
    private final Parser<Q> parser;

    private final Descriptor type;

    private RequestDecoder(Parser<Q> parser, Descriptor type) {
        this.parser = parser;
        this.type = type;
    }

    @SuppressWarnings("unchecked") // A message's parser returns messages of its type.
    public static <Q extends Message> RequestDecoder<Q> of(MethodDescriptor<Q, ?> method) {
        var marshaller = (MethodDescriptor.PrototypeMarshaller<Q>) method.getRequestMarshaller();
        Q prototype = requireNonNull(marshaller.getMessagePrototype());
        Parser<Q> parser = (Parser<Q>) prototype.getParserForType();
        return new RequestDecoder<>(
                DiscardUnknownFieldsParser.wrap(parser), prototype.getDescriptorForType());
    }

    /**
     * Decodes a request. The message shares the array, which must not change.
     *
     * @throws StatusRuntimeException if it is malformed, or has too many {@linkplain RequestItems
     *     items}. The caller must limit those of a transaction
     */
    public Q decode(byte[] array, int offset, int length) {
        return decode(array, offset, length, /* sharesArray= */ true);
    }

    /** Decodes like {@link #decode}, for a caller that keeps parts of the message for long. */
    public Q decodeAsCopy(byte[] array, int offset, int length) {
        return decode(array, offset, length, /* sharesArray= */ false);
    }

    private Q decode(byte[] array, int offset, int length, boolean sharesArray) {
        // Each item takes at least one byte.
        if (length > RequestItems.LIST_ITEMS_MAX
                && !type.equals(TxnRequest.getDescriptor())
                && RequestItems.count(type, array, offset, length) > RequestItems.LIST_ITEMS_MAX) {
            throw Status.RESOURCE_EXHAUSTED
                    .withDescription(
                            "grpc: received message larger than max (list with more than "
                                    + RequestItems.LIST_ITEMS_MAX
                                    + " elements)")
                    .asRuntimeException();
        }
        // Protobuf copies bytes out of a plain array even with aliasing, because the array might
        // change. So wrap it in a ByteString.
        CodedInputStream in =
                UnsafeByteOperations.unsafeWrap(array, offset, length).newCodedInput();
        in.enableAliasing(sharesArray);
        in.setRecursionLimit(RequestValidator.NESTED_MESSAGES_MAX);
        try {
            Q message = parser.parseFrom(in);
            // The parser also stops at a stray end-group tag. This throws unless it has reached the
            // end of the input.
            in.checkLastTagWas(0);
            return message;
        } catch (IOException e) {
            throw malformed(e);
        }
    }

    public static StatusRuntimeException malformed(IOException cause) {
        return Status.INTERNAL
                .withDescription("grpc: error unmarshalling request: " + cause.getMessage())
                .asRuntimeException();
    }
}
