package dev.plinth.server.clients.json;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.StringValue;
import com.google.protobuf.util.JsonFormat;
import dev.plinth.text.JsonStrings;
import io.grpc.Status;
import java.nio.charset.StandardCharsets;
import java.util.function.BooleanSupplier;

/**
 * Parses the gateway's JSON requests, and writes the JSON bodies of its errors. In a request, names
 * may be as in the schema or in lowerCamelCase, 64-bit numbers may be strings or numbers, and bytes
 * are in base64, with or without line breaks. Unknown fields are ignored.
 */
public final class JsonMapping {
    private static final JsonFormat.Parser PARSER = JsonFormat.parser().ignoringUnknownFields();

    private JsonMapping() {}

    /** Parses one JSON document, which a {@link JsonSplitter} has cut out of a request body. */
    public static Message parse(byte[] document, Message prototype) throws JsonSyntaxException {
        return parse(document, prototype, () -> false);
    }

    /**
     * Parses a document that a {@link JsonSplitter} has passed on, optionally by the more lenient
     * rules of etcd 3.5.
     *
     * @param isLenient says whether to accept what only etcd 3.5 accepts; called only after the
     *     strict rules have rejected the document
     */
    public static Message parse(byte[] document, Message prototype, BooleanSupplier isLenient)
            throws JsonSyntaxException {
        // The RPC methods that Plinth adds to etcd's API take the whole document as one
        // StringValue.
        boolean isPlinthMethod = prototype instanceof StringValue;
        Message fastResult = isPlinthMethod ? null : FastRequestReader.read(document, prototype);
        if (fastResult != null) {
            return fastResult;
        }
        String text = new String(document, StandardCharsets.UTF_8);
        try {
            return parseWithProtobuf(text, prototype);
        } catch (JsonSyntaxException e) {
            if (!isLenient.getAsBoolean()) {
                throw e;
            }
            return parseWithProtobuf(
                    LenientRequests.rewritten(text, prototype.getDescriptorForType()), prototype);
        }
    }

    /**
     * Parses text that need not have passed a {@link JsonSplitter}. It uses protobuf's parser,
     * which is much slower than {@link FastRequestReader}.
     */
    public static Message parseWithProtobuf(String document, Message prototype)
            throws JsonSyntaxException {
        if (prototype instanceof StringValue) {
            // Plinth's own methods take the document itself.
            return StringValue.of(document);
        }
        StrictJsonCheck.check(document, prototype.getDescriptorForType());
        Message.Builder builder = prototype.newBuilderForType();
        try {
            PARSER.merge(
                    JsonLineBreaks.removeFrom(document, prototype.getDescriptorForType()), builder);
        } catch (InvalidProtocolBufferException e) {
            throw new JsonSyntaxException(String.valueOf(e.getMessage()));
        }
        return builder.build();
    }

    /** Returns the JSON body of an error response, with the status's code and description. */
    public static String error(Status status) {
        String description = status.getDescription();
        return "{\"code\":"
                + status.getCode().value()
                + ",\"message\":"
                + JsonStrings.quote(description == null ? "" : description)
                + "}";
    }

    public static byte[] utf8(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }
}
