package dev.plinth.server.boot.engine;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.server.lifecycle.StartException;
import java.util.Locale;

/**
 * Refuses to load users and roles that cannot fit into the heap, so that the error says what to do.
 * A member with more memory, an earlier release or etcd may have accepted them. It counts only what
 * they certainly take, so data above the limit for new users and roles still starts if it can.
 */
public final class AuthLoadCheck {
    /** The least heap of a user or role, apart from its stored bytes. */
    private static final long RECORD_BYTES = 128;

    /** The heap that a member needs for everything else while it starts. */
    private static final long OTHER_BYTES = 32L << 20;

    /** The advice leaves room for copies, which this check does not count. */
    private static final int ADVICE_FACTOR = 4;

    /** The launcher gives the heap a quarter of the memory. */
    private static final int MEMORY_PER_HEAP = 4;

    private long bytes;
    private long largestBytes;

    private AuthLoadCheck() {}

    public static void check(Backend backend, long heapBytes) throws StartException {
        AuthLoadCheck sum = new AuthLoadCheck();
        backend.forEach(SchemaBucket.AUTH_USERS, sum::add);
        backend.forEach(SchemaBucket.AUTH_ROLES, sum::add);
        // A record is in memory twice while it is decoded.
        long neededBytes = sum.bytes + sum.largestBytes;
        if (neededBytes > Math.max(heapBytes - OTHER_BYTES, heapBytes / 2)) {
            long advisedMib = ((ADVICE_FACTOR * neededBytes + OTHER_BYTES) >> 20) + 1;
            throw new StartException(
                    String.format(
                            Locale.ROOT,
                            "the stored users and roles take at least %d MiB, which is too much for a heap of %d MiB; give the member %d MiB of memory, and delete users, roles or permissions before you lower that again",
                            sum.bytes >> 20,
                            heapBytes >> 20,
                            MEMORY_PER_HEAP * advisedMib));
        }
    }

    private void add(byte[] name, byte[] value) {
        bytes += RECORD_BYTES + name.length + value.length;
        largestBytes = Math.max(largestBytes, value.length);
    }
}
