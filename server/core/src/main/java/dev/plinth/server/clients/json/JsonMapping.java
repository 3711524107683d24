package dev.plinth.server.clients.json;

import com.google.protobuf.ByteString;
import com.google.protobuf.BytesValue;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.StringValue;
import com.google.protobuf.UnsafeByteOperations;
import dev.plinth.server.observability.SafeText;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.apply.RequestValidator;
import dev.plinth.text.JsonStrings;
import io.grpc.Status;
import io.netty.buffer.Unpooled;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;

/**
 * Parses the gateway's JSON requests, and writes the JSON bodies of its errors. In a request, names
 * may be as in the schema or in lowerCamelCase, 64-bit numbers may be strings or numbers, and bytes
 * are in base64, with or without line breaks. Unknown fields are ignored.
 */
public final class JsonMapping {
    private JsonMapping() {}

    /**
     * Converts a document that a {@link JsonSplitter} has passed on to the protobuf encoding of a
     * request.
     *
     * @param bytesMax a longer encoding is refused
     * @param isLenient says whether to accept what only etcd 3.5 accepts; called only if the strict
     *     rules reject the document
     */
    public static ByteString encode(
            byte[] document, Descriptor type, int bytesMax, BooleanSupplier isLenient)
            throws JsonSyntaxException {
        // The RPC methods that Plinth adds to etcd's API take the whole document as one
        // StringValue, which is encoded like a BytesValue.
        return type.equals(StringValue.getDescriptor())
                ? BytesValue.of(UnsafeByteOperations.unsafeWrap(document)).toByteString()
                : JsonRequestReader.read(document, type, bytesMax, isLenient);
    }

    /**
     * Parses the first document of a body that has not passed a {@link JsonSplitter}. It does not
     * limit the memory of the result, so the body must come from a trusted client.
     */
    public static Message parse(byte[] body, Message prototype) throws JsonSyntaxException {
        List<byte[]> documents = new ArrayList<>();
        JsonSplitter splitter = new JsonSplitter(body.length, documents::add);
        try {
            splitter.feedFirst(Unpooled.wrappedBuffer(body));
            splitter.end();
        } finally {
            splitter.discard();
        }
        if (documents.isEmpty()) {
            return prototype.getDefaultInstanceForType();
        }
        CodedInputStream in =
                encode(
                                documents.getFirst(),
                                prototype.getDescriptorForType(),
                                Integer.MAX_VALUE,
                                () -> false)
                        .newCodedInput();
        in.setRecursionLimit(RequestValidator.NESTED_MESSAGES_MAX);
        try {
            return prototype.getParserForType().parseFrom(in);
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalStateException("the encoding of a JSON request is malformed", e);
        }
    }

    /** Returns the JSON body of an error response, with the status's code and description. */
    public static String error(Status status) {
        return "{\"code\":" + status.getCode().value() + ",\"message\":" + errorText(status) + "}";
    }

    public static byte[] utf8(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    /** Returns a status's description as a JSON string. It cuts a long one. */
    public static String errorText(Status status) {
        String description = status.getDescription();
        return JsonStrings.quote(
                description == null ? "" : SafeText.cut(description, Call.ERROR_CHARS_MAX));
    }
}
