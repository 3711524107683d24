package dev.plinth.server.state.apply;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.StringValue;
import com.google.protobuf.TextFormat;
import dev.plinth.api.etcdserverpb.AuthUserAddRequest;
import dev.plinth.api.etcdserverpb.AuthUserChangePasswordRequest;
import dev.plinth.api.etcdserverpb.AuthenticateRequest;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.InternalAuthenticateRequest;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseRevokeRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.observability.SafeText;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * Formats requests for log messages. It leaves out passwords and tokens, and shows only the size of
 * a value. The format is etcd's, which operators and their tools know. It stops after {@link
 * #CHARS_MAX} characters, so a request of any size costs little time and memory.
 */
public final class RequestText {
    /** A longer text is cut. */
    public static final int CHARS_MAX = 4 << 10;

    private final StringBuilder text = new StringBuilder();

    private RequestText() {}

    /**
     * Formats a request from a raft entry. {@code field} is its field number in {@link
     * InternalRaftRequest}.
     */
    static String of(long requestId, int field, ByteString body) {
        String header = "header:<ID:" + Long.toUnsignedString(requestId) + " > ";
        try {
            return cut(
                    header
                            + switch (field) {
                                case InternalRaftRequest.PUT_FIELD_NUMBER ->
                                        "put:<" + format(PutRequest.parseFrom(body)) + ">";
                                case InternalRaftRequest.TXN_FIELD_NUMBER ->
                                        "txn:<" + format(parseTxn(body)) + ">";
                                case InternalRaftRequest.LEASE_GRANT_FIELD_NUMBER -> {
                                    LeaseGrantRequest grant = LeaseGrantRequest.parseFrom(body);
                                    yield String.format(
                                            Locale.ROOT,
                                            "lease_grant:<ttl:%d-second id:%016x>",
                                            grant.getTTL(),
                                            grant.getID());
                                }
                                case InternalRaftRequest.LEASE_REVOKE_FIELD_NUMBER ->
                                        "lease_revoke:<id:%016x>"
                                                .formatted(
                                                        LeaseRevokeRequest.parseFrom(body).getID());
                                case InternalRaftRequest.AUTHENTICATE_FIELD_NUMBER ->
                                        "authenticate:<name:"
                                                + InternalAuthenticateRequest.parseFrom(body)
                                                        .getName()
                                                + ">";
                                case InternalRaftRequest.AUTH_USER_ADD_FIELD_NUMBER ->
                                        "auth_user_add:<name:"
                                                + AuthUserAddRequest.parseFrom(body).getName()
                                                + ">";
                                case InternalRaftRequest.AUTH_USER_CHANGE_PASSWORD_FIELD_NUMBER ->
                                        "auth_user_change_password:<name:"
                                                + AuthUserChangePasswordRequest.parseFrom(body)
                                                        .getName()
                                                + ">";
                                default -> formatOther(field, body);
                            },
                    body.size());
        } catch (InvalidProtocolBufferException e) {
            return header + "undecodable";
        }
    }

    private static TxnRequest parseTxn(ByteString txn) throws InvalidProtocolBufferException {
        CodedInputStream in = txn.newCodedInput();
        in.setRecursionLimit(RequestValidator.NESTED_MESSAGES_MAX);
        return TxnRequest.parser().parseFrom(in);
    }

    private static String formatOther(int field, ByteString body)
            throws InvalidProtocolBufferException {
        var descriptor = InternalRaftRequest.getDescriptor().findFieldByNumber(field);
        if (descriptor == null) {
            return "unknown";
        }
        Message decoded =
                InternalRaftRequest.getDefaultInstance()
                        .newBuilderForType()
                        .newBuilderForField(descriptor)
                        .mergeFrom(body)
                        .build();
        return descriptor.getName() + ":<" + format(decoded) + " >";
    }

    /** Formats any client request on one line. Omits values and secrets. */
    public static String oneLine(Object request) {
        return request instanceof Message message
                ? cut(format(message), message.getSerializedSize())
                : SafeText.cut(String.valueOf(request), CHARS_MAX);
    }

    private static String cut(String text, int requestBytes) {
        return text.length() <= CHARS_MAX
                ? text
                : text.substring(0, CHARS_MAX)
                        + "... (cut from a request of "
                        + requestBytes
                        + " bytes)";
    }

    /** The result is longer than {@link #CHARS_MAX} if anything is missing from it. */
    private static String format(Message request) {
        RequestText out = new RequestText();
        switch (request) {
            case PutRequest put -> out.appendPut(put);
            case TxnRequest txn -> out.appendTxn(txn);
            case AuthenticateRequest login -> out.appendName(login.getName());
            case AuthUserAddRequest add -> out.appendName(add.getName());
            case AuthUserChangePasswordRequest change -> out.appendName(change.getName());
            // A JSON document with a field "data" carries a piece of a snapshot, so only its size
            // is shown.
            case StringValue document when document.getValue().contains("\"data\"") ->
                    out.text.append("value_size:").append(document.getValue().length());
            default -> out.appendFields(request);
        }
        return out.text.toString();
    }

    private boolean isFull() {
        return text.length() > CHARS_MAX;
    }

    /** How much of a text can be appended before it is clear that the result will be cut. */
    private int room() {
        return Math.max(0, CHARS_MAX + 1 - text.length());
    }

    private void appendName(String name) {
        text.append("name:").append(name, 0, Math.min(name.length(), room()));
    }

    private void appendQuoted(ByteString bytes) {
        ByteString shown = bytes.substring(0, Math.min(bytes.size(), room()));
        text.append('"').append(TextFormat.escapeBytes(shown)).append('"');
    }

    /** Appends a message in protobuf's text format. */
    private void appendFields(Message message) {
        String separator = "";
        for (Map.Entry<FieldDescriptor, Object> entry : message.getAllFields().entrySet()) {
            FieldDescriptor field = entry.getKey();
            for (Object value :
                    entry.getValue() instanceof List<?> list ? list : List.of(entry.getValue())) {
                if (isFull()) {
                    return;
                }
                text.append(separator).append(field.getName());
                appendValue(field, value);
                separator = " ";
            }
        }
    }

    private void appendValue(FieldDescriptor field, Object value) {
        text.append(value instanceof Message ? " { " : ":");
        switch (value) {
            case Message nested -> {
                appendFields(nested);
                text.append(nested.getSerializedSize() == 0 ? "}" : " }");
            }
            case ByteString bytes -> appendQuoted(bytes);
            case String string ->
                    appendQuoted(
                            ByteString.copyFromUtf8(
                                    string.substring(0, Math.min(string.length(), room()))));
            case EnumValueDescriptor constant ->
                    text.append(
                            constant.getIndex() < 0 ? constant.getNumber() : constant.getName());
            case Long number when field.getType() == FieldDescriptor.Type.UINT64 ->
                    text.append(Long.toUnsignedString(number));
            default -> text.append(value);
        }
    }

    private void appendPut(PutRequest put) {
        text.append("key:");
        appendQuoted(put.getKey());
        text.append(" value_size:").append(put.getValue().size());
        if (put.getLease() != 0) {
            text.append(" lease:").append(put.getLease());
        }
        text.append(' ');
    }

    private void appendTxn(TxnRequest txn) {
        for (Compare compare : txn.getCompareList()) {
            if (isFull()) {
                return;
            }
            text.append("compare:<target:").append(compare.getTarget()).append(" key:");
            appendQuoted(compare.getKey());
            text.append(" > ");
        }
        appendOperations("success", txn.getSuccessList());
        appendOperations("failure", txn.getFailureList());
    }

    private void appendOperations(String branch, List<RequestOp> operations) {
        for (RequestOp op : operations) {
            if (isFull()) {
                return;
            }
            text.append(branch).append(":<");
            switch (op.getRequestCase()) {
                case REQUEST_PUT -> {
                    text.append("request_put:<");
                    appendPut(op.getRequestPut());
                    text.append("> ");
                }
                case REQUEST_TXN -> {
                    text.append("request_txn:<");
                    appendTxn(op.getRequestTxn());
                    text.append("> ");
                }
                case REQUEST_RANGE -> {
                    text.append("request_range:<");
                    appendFields(op.getRequestRange());
                    text.append(" > ");
                }
                case REQUEST_DELETE_RANGE -> {
                    text.append("request_delete_range:<");
                    appendFields(op.getRequestDeleteRange());
                    text.append(" > ");
                }
                case REQUEST_NOT_SET -> {}
            }
            text.append("> ");
        }
    }
}
