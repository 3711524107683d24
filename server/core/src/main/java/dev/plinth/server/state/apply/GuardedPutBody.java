package dev.plinth.server.state.apply;

import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.MessageLite;
import com.google.protobuf.WireFormat;
import dev.plinth.api.etcdserverpb.PutResponse;
import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.api.etcdserverpb.ResponseOp;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.server.state.result.ResponseBody;
import java.io.IOException;

/**
 * The response to a <i>guarded put</i> that has succeeded at this revision: a transaction that
 * compares, and then makes one put. That is Kubernetes' usual write, so this encodes the protobuf
 * fields directly, without building messages.
 */
record GuardedPutBody(long revision) implements ResponseBody.WithMessage {
    @Override
    public int size() {
        // Five tags of one byte, one byte for `succeeded`, and one for each of three lengths.
        return 9 + CodedOutputStream.computeInt64SizeNoTag(revision);
    }

    @Override
    public void writeTo(CodedOutputStream out) throws IOException {
        out.writeBool(TxnResponse.SUCCEEDED_FIELD_NUMBER, true);
        // Three nested messages follow, which all end where the body ends. So each length is the
        // body's size minus the bytes before that message's content.
        beginMessage(TxnResponse.RESPONSES_FIELD_NUMBER, size() - 4, out);
        beginMessage(ResponseOp.RESPONSE_PUT_FIELD_NUMBER, size() - 6, out);
        beginMessage(PutResponse.HEADER_FIELD_NUMBER, size() - 8, out);
        out.writeInt64(ResponseHeader.REVISION_FIELD_NUMBER, revision);
    }

    private static void beginMessage(int field, int length, CodedOutputStream out)
            throws IOException {
        out.writeTag(field, WireFormat.WIRETYPE_LENGTH_DELIMITED);
        out.writeUInt32NoTag(length);
    }

    @Override
    public MessageLite message() {
        return TxnResponse.newBuilder()
                .setSucceeded(true)
                .addResponses(TxnExecutor.putResponse(PutResponse.newBuilder(), revision))
                .build();
    }
}
