package dev.plinth.server.state.apply;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.MessageOrBuilder;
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
import java.util.List;
import java.util.Locale;

/**
 * Formats requests for log messages. It leaves out passwords and tokens, and shows only the size of
 * a value. The format is etcd's, which operators and their tools know.
 */
public final class RequestText {
    private RequestText() {}

    /**
     * Formats a request from a raft entry. {@code field} is its field number in {@link
     * InternalRaftRequest}.
     */
    static String of(long requestId, int field, ByteString body) {
        String header = "header:<ID:" + Long.toUnsignedString(requestId) + " > ";
        try {
            return header
                    + switch (field) {
                        case InternalRaftRequest.PUT_FIELD_NUMBER ->
                                "put:<" + formatPut(PutRequest.parseFrom(body)) + ">";
                        case InternalRaftRequest.TXN_FIELD_NUMBER ->
                                "txn:<" + formatTxn(parseTxn(body)) + ">";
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
                                        .formatted(LeaseRevokeRequest.parseFrom(body).getID());
                        case InternalRaftRequest.AUTHENTICATE_FIELD_NUMBER ->
                                "authenticate:<name:"
                                        + InternalAuthenticateRequest.parseFrom(body).getName()
                                        + ">";
                        case InternalRaftRequest.AUTH_USER_ADD_FIELD_NUMBER ->
                                "auth_user_add:<name:"
                                        + AuthUserAddRequest.parseFrom(body).getName()
                                        + ">";
                        case InternalRaftRequest.AUTH_USER_CHANGE_PASSWORD_FIELD_NUMBER ->
                                "auth_user_change_password:<name:"
                                        + AuthUserChangePasswordRequest.parseFrom(body).getName()
                                        + ">";
                        default -> formatOther(field, body);
                    };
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
        return descriptor.getName() + ":<" + oneLine(decoded) + " >";
    }

    /** Formats any client request on one line. Omits values and secrets. */
    public static String oneLine(Object request) {
        return switch (request) {
            case PutRequest put -> formatPut(put);
            case TxnRequest txn -> formatTxn(txn);
            case AuthenticateRequest login -> "name:" + login.getName();
            case AuthUserAddRequest add -> "name:" + add.getName();
            case AuthUserChangePasswordRequest change -> "name:" + change.getName();
            // A JSON document with a field "data" carries a piece of a snapshot, so only its size
            // is shown.
            case StringValue document when document.getValue().contains("\"data\"") ->
                    "value_size:" + document.getValue().length();
            case MessageOrBuilder other ->
                    TextFormat.printer()
                            .emittingSingleLine(true)
                            .printToString(other)
                            .replace(": ", ":")
                            .strip();
            default -> String.valueOf(request);
        };
    }

    private static String formatPut(PutRequest put) {
        StringBuilder text = new StringBuilder();
        text.append("key:").append(quoted(put.getKey()));
        text.append(" value_size:").append(put.getValue().size());
        if (put.getLease() != 0) {
            text.append(" lease:").append(put.getLease());
        }
        return text.append(' ').toString();
    }

    private static String formatTxn(TxnRequest txn) {
        StringBuilder text = new StringBuilder();
        appendTxn(text, txn);
        return text.toString();
    }

    private static void appendTxn(StringBuilder text, TxnRequest txn) {
        for (Compare compare : txn.getCompareList()) {
            text.append("compare:<target:")
                    .append(compare.getTarget())
                    .append(" key:")
                    .append(quoted(compare.getKey()))
                    .append(" > ");
        }
        appendOperations(text, "success", txn.getSuccessList());
        appendOperations(text, "failure", txn.getFailureList());
    }

    private static void appendOperations(
            StringBuilder text, String branch, List<RequestOp> operations) {
        for (RequestOp op : operations) {
            text.append(branch).append(":<");
            switch (op.getRequestCase()) {
                case REQUEST_PUT ->
                        text.append("request_put:<")
                                .append(formatPut(op.getRequestPut()))
                                .append("> ");
                case REQUEST_TXN -> {
                    text.append("request_txn:<");
                    appendTxn(text, op.getRequestTxn());
                    text.append("> ");
                }
                case REQUEST_RANGE ->
                        text.append("request_range:<")
                                .append(oneLine(op.getRequestRange()))
                                .append(" > ");
                case REQUEST_DELETE_RANGE ->
                        text.append("request_delete_range:<")
                                .append(oneLine(op.getRequestDeleteRange()))
                                .append(" > ");
                case REQUEST_NOT_SET -> {}
            }
            text.append("> ");
        }
    }

    private static String quoted(ByteString bytes) {
        return '"' + TextFormat.escapeBytes(bytes) + '"';
    }
}
