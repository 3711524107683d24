package dev.plinth.server.state.storage;

import dev.plinth.raft.Bytes;
import dev.plinth.raft.Entry;
import dev.plinth.raft.HardState;
import dev.plinth.raft.SnapshotMetadata;
import dev.plinth.raft.WireForm;
import dev.plinth.server.replication.consensus.EntryLog;
import dev.plinth.walio.SnapshotMark;
import dev.plinth.walio.WriteAheadLog;
import java.io.IOException;
import java.util.List;

/**
 * Writes raft's entries to the write-ahead log, which only handles bytes. Only the log writer's
 * thread may call its methods, except for {@link #releaseTo} and {@link #wal}.
 */
public final class WalEntryLog implements EntryLog {
    private final WriteAheadLog wal;
    private final WireForm form;
    private final byte[] header = new byte[Entry.HEADER_SIZE_MAX];
    private byte[] encodedState = {};

    /**
     * @param form which release's encoding to use for snapshot records
     */
    public WalEntryLog(WriteAheadLog wal, WireForm form) {
        this.wal = wal;
        this.form = form;
    }

    public WriteAheadLog wal() {
        return wal;
    }

    @Override
    public void append(List<Entry> entries) throws IOException {
        for (int i = 0; i < entries.size(); i++) {
            Entry entry = entries.get(i);
            // A contiguous entry already has its header and its data encoded in one array.
            if (entry.isContiguous()) {
                Bytes whole = entry.encoded();
                wal.appendEntry(entry.index(), whole.array(), whole.offset(), whole.length());
            } else {
                wal.appendEntry(
                        entry.index(),
                        header,
                        entry.writeHeader(header, 0),
                        entry.dataArray(),
                        entry.dataOffset(),
                        entry.dataLength());
            }
        }
    }

    @Override
    public void saveState(HardState state) throws IOException {
        if (encodedState.length != state.encodedSize()) {
            encodedState = new byte[state.encodedSize()];
        }
        state.writeTo(encodedState, 0);
        wal.appendState(encodedState);
    }

    @Override
    public void saveSnapshot(SnapshotMetadata snapshot) throws IOException {
        wal.appendSnapshot(
                new SnapshotMark(
                        snapshot.index(), snapshot.term(), snapshot.confState().toBytes(form)));
    }

    @Override
    public void sync() throws IOException {
        wal.commit();
    }

    @Override
    public void releaseTo(long index) throws IOException {
        wal.releaseTo(index);
    }

    @Override
    public void shrink(long durableIndex) throws IOException {
        wal.shrink(durableIndex);
    }

    @Override
    public void close() throws IOException {
        wal.close();
    }
}
