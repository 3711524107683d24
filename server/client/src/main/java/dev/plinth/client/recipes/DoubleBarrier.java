package dev.plinth.client.recipes;

import dev.plinth.client.Bytes;
import dev.plinth.client.EtcdException;
import dev.plinth.client.KeyValue;
import dev.plinth.client.Put;
import dev.plinth.client.Range;
import dev.plinth.client.RangeResult;
import dev.plinth.client.WatchCursor;
import dev.plinth.client.WatchSignal;
import dev.plinth.client.WatchSpec;
import java.util.function.Predicate;

/**
 * A barrier that a fixed number of sessions enter together and leave together. It can be used again
 * once {@link #leave} has returned in all of them.
 */
public final class DoubleBarrier {
    private final Session session;

    /** The prefix of the keys of the sessions that have entered. */
    private final Bytes waitersPrefix;

    /** The last session that enters writes this key, which lets the others go on. */
    private final Bytes readyKey;

    /** This session's key below {@link #waitersPrefix}. */
    private final Bytes ownKey;

    private final int count;

    /**
     * Creates a double barrier.
     *
     * @param count number of sessions that enter together, at least 1
     */
    public DoubleBarrier(Session session, Bytes name, int count) {
        if (count < 1) {
            throw new IllegalArgumentException("count must be at least 1, not " + count);
        }
        this.session = session;
        this.waitersPrefix = name.concat("/waiters/");
        this.readyKey = name.concat("/ready");
        this.ownKey = waitersPrefix.concat(Long.toHexString(session.lease()));
        this.count = count;
    }

    /**
     * Enters, and waits until all sessions have entered.
     *
     * @throws EtcdException if the cluster cannot be reached or the thread is interrupted
     */
    public void enter() {
        var _ = session.client().kv().put(Put.of(ownKey, Bytes.EMPTY).lease(session.lease()));
        // Use the key's create revision, and not that of this put, because an earlier call that
        // failed may have created the key.
        long enteredRevision =
                session.client()
                        .kv()
                        .range(Range.key(ownKey))
                        .first()
                        .map(KeyValue::createRevision)
                        .orElseThrow(SessionLostException::new);
        RangeResult all = session.client().kv().range(Range.prefix(waitersPrefix).countOnly());
        if (all.count() >= count) {
            var _ = session.client().kv().put(Put.of(readyKey, Bytes.EMPTY));
        } else {
            // Wait for a write of the ready key after this session entered. An older ready key is
            // left over from sessions that crashed before they could leave.
            awaitKeys(
                    readyKey,
                    Range.key(readyKey),
                    found ->
                            found.first()
                                    .filter(key -> key.modRevision() > enteredRevision)
                                    .isPresent());
        }
    }

    /**
     * Leaves, and waits until all sessions have left.
     *
     * @throws EtcdException if the cluster cannot be reached or the thread is interrupted
     */
    public void leave() {
        var _ = session.client().kv().delete(ownKey);
        awaitKeys(
                waitersPrefix,
                Range.prefix(waitersPrefix).countOnly(),
                found -> found.count() == 0);
        var _ = session.client().kv().delete(readyKey);
    }

    /**
     * Reads {@code keys}, and reads them again after each change below {@code prefix}, until they
     * meet the condition.
     */
    private void awaitKeys(Bytes prefix, Range keys, Predicate<RangeResult> condition) {
        while (true) {
            RangeResult found = session.client().kv().range(keys);
            if (condition.test(found)) {
                return;
            }
            WatchSpec change = WatchSpec.prefix(prefix).from(found.header().revision() + 1);
            try (WatchCursor watch = session.client().watches().open(change)) {
                boolean hasChanged = false;
                while (!hasChanged) {
                    hasChanged = watch.next() instanceof WatchSignal.Batch;
                }
            } catch (EtcdException.Compacted _) {
                // History was compacted: read the keys again.
            }
        }
    }
}
