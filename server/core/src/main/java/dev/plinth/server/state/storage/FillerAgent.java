package dev.plinth.server.state.storage;

import dev.plinth.server.agent.Agent;
import dev.plinth.walio.SegmentFiller;
import dev.plinth.walio.WriteAheadLog;
import java.io.IOException;
import java.io.UncheckedIOException;

/**
 * Prepares the next segment file of a write-ahead log in advance, and frees old ones. It serves a
 * log that has no thread of its own for that. Its turns block on the disk.
 */
public final class FillerAgent implements Agent {
    private final SegmentFiller filler;
    private volatile Runnable wakeUp = () -> {};

    public FillerAgent(WriteAheadLog wal) {
        this.filler = wal.filler(() -> wakeUp.run());
    }

    /** Sets the callback that wakes this agent. Call it before the first turn. */
    public void setWakeUp(Runnable newWakeUp) {
        wakeUp = newWakeUp;
    }

    @Override
    public String name() {
        return "wal-filler";
    }

    @Override
    public int doWork() {
        try {
            return filler.doWork() ? 1 : 0;
        } catch (IOException e) {
            throw new UncheckedIOException("write-ahead log: " + e.getMessage(), e);
        }
    }

    @Override
    public long idleNanosMax() {
        return filler.idleNanosMax();
    }
}
