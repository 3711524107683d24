package dev.plinth.server.sim.process;

import dev.plinth.raft.Entry;
import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.Timeline;
import java.util.List;

/**
 * Kills a new member after a checkpoint of a history in which it does not exist yet. Random crashes
 * seldom hit that short time.
 */
public final class JoinInterruption {
    private final SimulatedMember slot;
    private final Timeline time;
    private final long downNanos;
    private boolean isPlanned;

    /**
     * @param downNanos after which the member starts again
     */
    public JoinInterruption(SimulatedMember slot, Timeline time, long downNanos) {
        this.slot = slot;
        this.time = time;
        this.downNanos = downNanos;
    }

    /** Call this before a new member starts. */
    public void plan(boolean isWanted) {
        isPlanned = isWanted;
    }

    /** Returns what the member gets of a message. */
    public Message receiving(Message message) {
        List<Entry> entries = message.entries();
        if (isPlanned && message.type() == MessageType.APP && entries.size() > 1) {
            // A real history takes many messages, and one would hold all of ours.
            return message.toBuilder().entries(entries.subList(0, entries.size() / 2)).build();
        }
        return message;
    }

    /** Call this after each batch that the member has applied. */
    public void afterBatch(int life) {
        if (isPlanned && !slot.up().view().members().isEmpty()) {
            isPlanned = false;
            if (!slot.up().view().members().containsKey(slot.memberId())) {
                slot.afterTurn(() -> strike(life));
            }
        }
    }

    private void strike(int life) {
        slot.run(life, () -> slot.backend().forceCommit());
        if (life == slot.life()) {
            slot.end(SimulatedMember.End.KILL);
            int ended = slot.life();
            time.after(
                    downNanos,
                    () -> {
                        if (slot.life() == ended) {
                            slot.start();
                        }
                    });
        }
    }
}
