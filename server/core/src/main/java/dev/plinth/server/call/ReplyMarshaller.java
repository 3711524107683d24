package dev.plinth.server.call;

import io.grpc.MethodDescriptor.Marshaller;
import java.io.ByteArrayInputStream;
import java.io.InputStream;

/**
 * Passes replies to the in-process transport. Calls on sockets do not need it, because a {@link
 * Reply} encodes itself for them.
 *
 * <p>A reply's body may refer to pages that are only pinned while it is being sent. The in-process
 * transport reads the reply later, so we copy the bytes immediately. The exceptions are long
 * responses and events, which do not pin pages.
 */
public enum ReplyMarshaller implements Marshaller<Reply> {
    INSTANCE;

    @Override
    public InputStream stream(Reply reply) {
        if (reply.isPaced()) {
            return new LongReply(reply);
        }
        return reply.body() instanceof WatchBody events
                ? new SharedEvents(reply, events)
                : new ByteArrayInputStream(reply.toByteArray());
    }

    @Override
    public Reply parse(InputStream stream) {
        throw new UnsupportedOperationException("replies are not read by the server");
    }
}
