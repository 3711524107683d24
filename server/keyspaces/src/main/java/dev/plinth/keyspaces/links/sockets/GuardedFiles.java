package dev.plinth.keyspaces.links.sockets;

import dev.plinth.raft.Message;
import dev.plinth.raft.Snapshot;
import dev.plinth.raft.SnapshotMetadata;
import dev.plinth.server.state.snapshot.SnapshotSink;
import dev.plinth.server.state.snapshot.SnapshotSource;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;
import java.util.HashSet;
import java.util.Set;

/**
 * Prevents snapshot transfers from using a replica's files after the replica has stopped. The
 * transfers' threads outlive the replica, and its directory may already belong to a new replica.
 * Thread-safe.
 */
final class GuardedFiles implements SnapshotSource, SnapshotSink {
    private final SnapshotSource source;
    private final SnapshotSink sink;

    // Guarded by this. The threads that are using the files now.
    private final Set<Thread> users = new HashSet<>();
    private boolean isClosed;

    GuardedFiles(SnapshotSource source, SnapshotSink sink) {
        this.source = source;
        this.sink = sink;
    }

    private synchronized void enter() throws IOException {
        if (isClosed) {
            throw new IOException("the keyspace has stopped");
        }
        users.add(Thread.currentThread());
    }

    private synchronized void leave() {
        users.remove(Thread.currentThread());
        notifyAll();
    }

    private interface FileOperation<T> {
        T run() throws IOException;
    }

    private <T> T use(FileOperation<T> use) throws IOException {
        enter();
        try {
            return use.run();
        } finally {
            leave();
        }
    }

    /** Interrupts the transfers, and waits until they have let go of the files. */
    synchronized void close() {
        isClosed = true;
        users.forEach(Thread::interrupt);
        boolean isInterrupted = false;
        while (!users.isEmpty()) {
            try {
                wait();
            } catch (InterruptedException _) {
                isInterrupted = true;
            }
        }
        if (isInterrupted) {
            Thread.currentThread().interrupt();
        }
    }

    /** Pins a snapshot. This thread counts as a user of the files until it closes the result. */
    @Override
    public PinnedSnapshot pin(Message message) throws IOException {
        enter();
        try {
            return new GuardedSnapshot(source.pin(message));
        } catch (IOException | RuntimeException | Error e) {
            leave();
            throw e;
        }
    }

    @Override
    public IncomingDatabase begin(SnapshotMetadata snapshot) throws IOException {
        return new GuardedDatabase(use(() -> sink.begin(snapshot)));
    }

    private final class GuardedSnapshot implements PinnedSnapshot {
        private final PinnedSnapshot pinned;

        GuardedSnapshot(PinnedSnapshot pinned) {
            this.pinned = pinned;
        }

        @Override
        public Message message() {
            return pinned.message();
        }

        @Override
        public long databaseBytes() {
            return pinned.databaseBytes();
        }

        @Override
        public void writeTo(WritableByteChannel channel, long offset) throws IOException {
            pinned.writeTo(channel, offset);
        }

        @Override
        public void close() {
            try {
                pinned.close();
            } finally {
                leave();
            }
        }
    }

    private final class GuardedDatabase implements IncomingDatabase {
        private final IncomingDatabase database;

        GuardedDatabase(IncomingDatabase database) {
            this.database = database;
        }

        @Override
        public void write(ByteBuffer bytes) throws IOException {
            enter();
            try {
                database.write(bytes);
            } finally {
                leave();
            }
        }

        @Override
        public Snapshot persist(Snapshot announced) throws IOException {
            return use(() -> database.persist(announced));
        }

        @Override
        public void discard() {
            database.discard();
        }
    }
}
