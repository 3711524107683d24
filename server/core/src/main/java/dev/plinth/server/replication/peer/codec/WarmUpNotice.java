package dev.plinth.server.replication.peer.codec;

import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;

/**
 * Tells the reader of a message stream that the writer's process is still warming up (cold), or has
 * finished that (warm). It is sent as a link heartbeat, the message that keeps an idle connection
 * alive, with a number in {@link Message#rejectHint}. So etcd and older releases of Plinth drop it
 * like any link heartbeat. The writer of a new stream counts as warm until it says otherwise.
 */
public final class WarmUpNotice {
    private static final long COLD = 1;
    private static final long WARM = 2;

    private WarmUpNotice() {}

    public static Message of(boolean isCold) {
        return Message.of(MessageType.HEARTBEAT).rejectHint(isCold ? COLD : WARM).build();
    }

    /** Whether the message is such a notice. */
    public static boolean isNotice(Message message) {
        return MessageEncoder.isLinkHeartbeat(message)
                && (message.rejectHint() == COLD || message.rejectHint() == WARM);
    }

    public static boolean saysCold(Message notice) {
        return notice.rejectHint() == COLD;
    }
}
