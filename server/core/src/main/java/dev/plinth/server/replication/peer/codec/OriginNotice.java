package dev.plinth.server.replication.peer.codec;

import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.server.state.origin.Origin;

/**
 * Tells the reader of a message stream the writer's {@link Origin}, which may become known after
 * the stream has opened. Like a {@link WarmUpNotice}, it is a link heartbeat to other programs.
 */
public final class OriginNotice {
    private static final long KIND = 3;

    private OriginNotice() {}

    public static Message of(Origin origin) {
        return Message.of(MessageType.HEARTBEAT)
                .rejectHint(KIND)
                .index(origin.base())
                .logTerm(origin.branch())
                .build();
    }

    public static boolean isNotice(Message message) {
        return MessageEncoder.isLinkHeartbeat(message) && message.rejectHint() == KIND;
    }

    public static Origin origin(Message notice) {
        return new Origin(notice.index(), notice.logTerm());
    }
}
