package dev.plinth.server.state.result;

import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.MessageLite;
import java.io.IOException;

/**
 * The fields of a response after its header.
 *
 * <p>Every response message has its header as field 1. So the header's bytes followed by these
 * bytes form the complete message, and stored key-value pairs can be copied to a response without
 * creating message objects. Immutable. The size is computed once, at creation or on demand.
 */
public interface ResponseBody {
    int size();

    /** Writes exactly {@link #size()} bytes. */
    void writeTo(CodedOutputStream out) throws IOException;

    /**
     * A body that is also available as a protobuf message, for code that has to inspect the
     * response.
     */
    interface WithMessage extends ResponseBody {
        MessageLite message();
    }

    /** Creates a body from a message that has no header set. */
    static ResponseBody of(MessageLite message) {
        return new MessageBody(message);
    }

    /** A response that consists only of its header. */
    ResponseBody EMPTY = new EmptyBody();

    record MessageBody(MessageLite message) implements WithMessage {
        @Override
        public int size() {
            return message.getSerializedSize();
        }

        @Override
        public void writeTo(CodedOutputStream out) throws IOException {
            message.writeTo(out);
        }
    }

    record EmptyBody() implements ResponseBody {
        @Override
        public int size() {
            return 0;
        }

        @Override
        public void writeTo(CodedOutputStream out) {}
    }
}
