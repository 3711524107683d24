package dev.plinth.server.clients.encoding;

import static java.util.Objects.requireNonNull;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.DiscardUnknownFieldsParser;
import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import com.google.protobuf.UnsafeByteOperations;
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

    private RequestDecoder(Parser<Q> parser) {
        this.parser = parser;
    }

    @SuppressWarnings("unchecked") // A message's parser returns messages of its type.
    public static <Q extends Message> RequestDecoder<Q> of(MethodDescriptor<Q, ?> method) {
        var marshaller = (MethodDescriptor.PrototypeMarshaller<Q>) method.getRequestMarshaller();
        Parser<Q> parser =
                (Parser<Q>) requireNonNull(marshaller.getMessagePrototype()).getParserForType();
        return new RequestDecoder<>(DiscardUnknownFieldsParser.wrap(parser));
    }

    /**
     * Decodes a request. The message shares the array, which must not change.
     *
     * @throws StatusRuntimeException if it is malformed
     */
    public Q decode(byte[] array, int offset, int length) {
        // Protobuf copies bytes out of a plain array even with aliasing, because the array might
        // change. So wrap it in a ByteString.
        CodedInputStream in =
                UnsafeByteOperations.unsafeWrap(array, offset, length).newCodedInput();
        in.enableAliasing(true);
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
