package dev.plinth.server.sim.steward;

import dev.plinth.raft.Entry;
import dev.plinth.raft.HardState;
import dev.plinth.raft.SnapshotMetadata;
import dev.plinth.server.replication.consensus.EntryLog;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.Timeline;
import java.io.IOException;
import java.util.List;
import java.util.function.LongConsumer;

/** Lets the syncs of a pod's log hang. The hang ends at a given time, or with the process. */
final class HangingDisk implements SimulatedMember.LogChange {
    private final Timeline time;
    private final LongConsumer hangNextSync;
    private long since;
    private long until;

    HangingDisk(Timeline time, LongConsumer hangNextSync) {
        this.time = time;
        this.hangNextSync = hangNextSync;
    }

    void hang(long nanos) {
        if (!hangs()) {
            since = time.now();
            until = since + nanos;
        }
    }

    void end() {
        until = 0;
    }

    boolean hangs() {
        return time.now() < until;
    }

    /** For how long the disk has been unable to store anything, whether it was asked to or not. */
    long hungNanos() {
        return hangs() ? time.now() - since : 0;
    }

    @Override
    public EntryLog of(EntryLog log) {
        return new EntryLog() {
            @Override
            public void sync() throws IOException {
                // A hang may also begin while another one holds this sync.
                long began;
                do {
                    began = time.now();
                    if (hangs()) {
                        hangNextSync.accept(until - time.now());
                    }
                    log.sync();
                } while (hangs() && time.now() > began);
            }

            @Override
            public void append(List<Entry> entries) throws IOException {
                log.append(entries);
            }

            @Override
            public void saveState(HardState state) throws IOException {
                log.saveState(state);
            }

            @Override
            public void saveSnapshot(SnapshotMetadata snapshot) throws IOException {
                log.saveSnapshot(snapshot);
            }

            @Override
            public void releaseTo(long index) throws IOException {
                log.releaseTo(index);
            }

            @Override
            public void shrink(long durableIndex) throws IOException {
                log.shrink(durableIndex);
            }

            @Override
            public void close() throws IOException {
                log.close();
            }
        };
    }
}
