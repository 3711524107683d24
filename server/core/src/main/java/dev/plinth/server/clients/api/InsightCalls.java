package dev.plinth.server.clients.api;

import com.google.gson.Gson;
import com.google.gson.JsonParseException;
import com.google.protobuf.StringValue;
import dev.plinth.server.clients.call.UnaryCall;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.state.result.ResponseBody;
import io.grpc.MethodDescriptor;
import io.grpc.protobuf.ProtoUtils;

/**
 * Defines the methods of Plinth's own gRPC service {@code plinth.Insight}, which tools such as
 * {@code plinth ctl du}, {@code top} and {@code doctor} call. Each request and response is a JSON
 * document in a {@code google.protobuf.StringValue}. So the tools' {@code -w json}, the JSON
 * gateway and the console all have the same documents. A reader ignores fields that it does not
 * know.
 *
 * <p>The member's optional modules (its extensions) serve these methods, and only to the user root.
 */
public final class InsightCalls {
    public static final String SERVICE = "plinth.Insight";

    /** Takes an {@code InsightRequest}, and returns a {@code SpaceReport}. */
    public static final MethodDescriptor<StringValue, StringValue> DU = method("Du");

    /** Takes an {@code InsightRequest}, and returns a {@code TrafficReport} after the interval. */
    public static final MethodDescriptor<StringValue, StringValue> TOP = method("Top");

    /** Takes nothing, and returns a {@code MemberFindings}. */
    public static final MethodDescriptor<StringValue, StringValue> DOCTOR = method("Doctor");

    /** Takes nothing, and returns an {@code AutopilotStatus}. */
    public static final MethodDescriptor<StringValue, StringValue> AUTOPILOT_STATUS =
            method("AutopilotStatus");

    /** Pauses the autopilots of all members, and returns an {@code AutopilotStatus}. */
    public static final MethodDescriptor<StringValue, StringValue> AUTOPILOT_PAUSE =
            method("AutopilotPause");

    /** Ends such a pause, and returns an {@code AutopilotStatus}. */
    public static final MethodDescriptor<StringValue, StringValue> AUTOPILOT_RESUME =
            method("AutopilotResume");

    /** Takes nothing, and returns a {@code BackupReport}. */
    public static final MethodDescriptor<StringValue, StringValue> BACKUP_STATUS =
            method("BackupStatus");

    /**
     * Takes a {@code BackupReport.Request}, and returns a {@code BackupReport} once the leader has
     * begun the backup.
     */
    public static final MethodDescriptor<StringValue, StringValue> BACKUP_NOW = method("BackupNow");

    private InsightCalls() {}

    private static MethodDescriptor<StringValue, StringValue> method(String name) {
        MethodDescriptor.Marshaller<StringValue> documents =
                ProtoUtils.marshaller(StringValue.getDefaultInstance());
        return MethodDescriptor.newBuilder(documents, documents)
                .setType(MethodDescriptor.MethodType.UNARY)
                .setFullMethodName(MethodDescriptor.generateFullMethodName(SERVICE, name))
                .build();
    }

    /** Responds to a call with this object as JSON. */
    public static void respond(UnaryCall call, Object document) {
        call.respond(EncodedResponse.withoutHeader(ResponseBody.of(encode(document))));
    }

    /**
     * Converts an object to JSON, and wraps that in a message. A {@code StringValue} is returned as
     * it is.
     */
    public static StringValue encode(Object document) {
        return document instanceof StringValue encoded
                ? encoded
                : StringValue.of(new Gson().toJson(document));
    }

    /**
     * Parses the JSON document in a message. An empty message is a document without fields.
     *
     * @throws JsonParseException if it is malformed
     */
    public static <T> T decode(StringValue message, Class<T> type) {
        T document =
                new Gson().fromJson(message.getValue().isBlank() ? "{}" : message.getValue(), type);
        if (document == null) {
            throw new JsonParseException("expected an object, found null");
        }
        return document;
    }
}
