package dev.plinth.server.boot;

import dev.plinth.raft.Entry;
import dev.plinth.raft.HardState;
import dev.plinth.raft.SnapshotMetadata;
import dev.plinth.server.boot.WholeMember.Loop;
import dev.plinth.server.replication.consensus.EntryLog;
import dev.plinth.server.state.apply.EntryReader;
import dev.plinth.server.state.apply.SimpleWrite;
import java.io.IOException;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Knows for which of a server's threads the current code of a {@link WholeMember} stands, and fails
 * if it touches what belongs to another one.
 *
 * <ul>
 *   <li>Only the log writer uses the log, and only the apply loop applies entries. If the member is
 *       alone, the raft loop's own thread may do both.
 *   <li>A socket's thread may apply simple writes, but not within a turn of raft.
 *   <li>Only sockets and the apply loop run raft's turns inline. Such a turn touches neither the
 *       log nor the store, because they may block.
 * </ul>
 */
final class ThreadRules {
    private record Role(Loop thread, boolean isInline) {}

    @SuppressWarnings("ThreadLocalUsage") // one thread stands for the threads of several members
    private final ThreadLocal<@Nullable Role> role = new ThreadLocal<>();

    private BooleanSupplier isAlone = () -> false;

    void aloneIf(BooleanSupplier condition) {
        isAlone = condition;
    }

    int runOn(Loop thread, IntSupplier work) {
        return run(new Role(thread, false), work);
    }

    int runInline(IntSupplier raftTurn) {
        Role host = role.get();
        if (host == null || !(isOn(Loop.SOCKET) || isOn(Loop.APPLY))) {
            throw new AssertionError(host + " must not run raft's turns");
        }
        return run(new Role(host.thread(), true), raftTurn);
    }

    int applyInline(IntSupplier applyTurn) {
        if (!new Role(Loop.SOCKET, false).equals(role.get())) {
            throw new AssertionError(role.get() + " must not run the apply loop's turns");
        }
        return applyTurn.getAsInt();
    }

    /** Fails unless the current code may apply this entry. */
    void requireApplier(byte[] data, int offset, int length) {
        if (!new Role(Loop.SOCKET, false).equals(role.get())
                || !new EntryReader().readSimpleWrite(data, offset, length, new SimpleWrite())) {
            requireWorker(Loop.APPLY);
        }
    }

    private int run(Role next, IntSupplier work) {
        Role before = role.get();
        role.set(next);
        try {
            return work.getAsInt();
        } finally {
            role.set(before);
        }
    }

    boolean isOn(Loop thread) {
        Role now = role.get();
        return now != null && now.thread() == thread;
    }

    /** Fails unless the current code may do the work of this worker. */
    void requireWorker(Loop worker) {
        Role now = role.get();
        boolean isOwner = isOn(worker) || (isOn(Loop.RAFT) && isAlone.getAsBoolean());
        if (now == null || now.isInline() || !isOwner) {
            throw new AssertionError(now + " must not do the work of " + worker);
        }
    }

    EntryLog guard(EntryLog log) {
        return new EntryLog() {
            private EntryLog checked() {
                requireWorker(Loop.WAL);
                return log;
            }

            @Override
            public void append(List<Entry> entries) throws IOException {
                checked().append(entries);
            }

            @Override
            public void saveState(HardState state) throws IOException {
                checked().saveState(state);
            }

            @Override
            public void saveSnapshot(SnapshotMetadata snapshot) throws IOException {
                checked().saveSnapshot(snapshot);
            }

            @Override
            public void sync() throws IOException {
                checked().sync();
            }

            @Override
            public void releaseTo(long index) throws IOException {
                checked().releaseTo(index);
            }

            @Override
            public void shrink(long durableIndex) throws IOException {
                checked().shrink(durableIndex);
            }

            @Override
            public void close() throws IOException {
                log.close();
            }
        };
    }
}
