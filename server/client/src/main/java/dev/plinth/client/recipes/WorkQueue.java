package dev.plinth.client.recipes;

import dev.plinth.client.Bytes;
import dev.plinth.client.Cmp;
import dev.plinth.client.Delete;
import dev.plinth.client.EtcdException;
import dev.plinth.client.KeyRange;
import dev.plinth.client.KeyValue;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.Put;
import dev.plinth.client.Range;
import dev.plinth.client.RangeResult;
import dev.plinth.client.SortOrder;
import dev.plinth.client.SortTarget;
import dev.plinth.client.Txn;
import dev.plinth.client.WatchCursor;
import dev.plinth.client.WatchSignal;
import dev.plinth.client.WatchSpec;
import java.nio.charset.StandardCharsets;
import java.util.Locale;
import java.util.Optional;
import java.util.UUID;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A queue of values, ordered by priority and first in, first out within a priority. Each value goes
 * to at most one taker: if the taker crashes, the value is lost. Any thread may use it.
 *
 * <p>Keys look like {@code NAME/00042/UUID}: the priority has five digits.
 */
public final class WorkQueue {
    private static final int PRIORITY_MAX = 99_999;
    private static final Pattern PRIORITY = Pattern.compile("(\\d{5})/");

    /** The character after the digits in ASCII, which ends the range of all priorities. */
    private static final String END = ":";

    private final PlinthClient client;
    private final Bytes prefix;

    /** Opens the queue with this name; its keys start with the name. */
    public WorkQueue(PlinthClient client, Bytes name) {
        this.client = client;
        this.prefix = name.concat("/");
    }

    /** Adds a value with priority 0. */
    public void add(Bytes value) {
        add(value, /* priority= */ 0);
    }

    /**
     * Adds a value.
     *
     * @param priority from 0 to 99999; the lowest number is taken first
     * @throws EtcdException.OutcomeUnknown if the value may or may not have been added
     */
    public void add(Bytes value, int priority) {
        if (priority < 0 || priority > PRIORITY_MAX) {
            throw new IllegalArgumentException("0 up to " + PRIORITY_MAX + ", not " + priority);
        }
        Bytes key =
                priorityPrefix(String.format(Locale.ROOT, "%05d", priority))
                        .concat(UUID.randomUUID().toString());
        var _ = client.kv().put(Put.of(key, value));
    }

    private Bytes priorityPrefix(String digits) {
        return prefix.concat(digits).concat("/");
    }

    /** Takes the next value, if there is one. */
    public Optional<Bytes> poll() {
        while (true) {
            Optional<String> priority = leastPriority();
            if (priority.isEmpty()) {
                return Optional.empty();
            }
            Range oldest =
                    Range.prefix(priorityPrefix(priority.get()))
                            .sortBy(SortTarget.CREATE_REVISION, SortOrder.ASCENDING)
                            .limit(1);
            Optional<KeyValue> next = client.kv().range(oldest).first();
            if (next.isPresent() && tryClaim(next.get())) {
                return Optional.of(next.get().value());
            }
        }
    }

    /**
     * Returns the five digits of the next value's priority. Skips keys that are not the queue's.
     */
    private Optional<String> leastPriority() {
        Bytes from = prefix;
        while (true) {
            Range next = Range.of(KeyRange.between(from, prefix.concat(END))).limit(1).keysOnly();
            Optional<KeyValue> least = client.kv().range(next).first();
            if (least.isEmpty()) {
                return Optional.empty();
            }
            Bytes key = least.get().key();
            // Not Bytes.utf8, which throws if someone else's key is not text.
            String rest = new String(key.from(prefix.size()).toByteArray(), StandardCharsets.UTF_8);
            Matcher priority = PRIORITY.matcher(rest);
            if (priority.lookingAt()) {
                return Optional.of(priority.group(1));
            }
            // Continue with the smallest key after this one.
            from = key.concat("\0");
        }
    }

    /** Deletes an item for this taker. Returns false if another taker was faster. */
    private boolean tryClaim(KeyValue item) {
        return client.kv()
                .txn(
                        Txn.when(Cmp.modRevision(item.key()).is(item.modRevision()))
                                .then(Delete.key(item.key())))
                .succeeded();
    }

    /**
     * Takes the next value, and waits if the queue is empty.
     *
     * @throws EtcdException if the cluster cannot be reached or the thread is interrupted
     */
    public Bytes take() {
        while (true) {
            // Read only the current revision. The watch starts right after it, so it misses no
            // value that is added after poll().
            RangeResult before = client.kv().range(Range.prefix(prefix).countOnly());
            Optional<Bytes> value = poll();
            if (value.isPresent()) {
                return value.get();
            }
            awaitPut(before.header().revision() + 1);
        }
    }

    private void awaitPut(long fromRevision) {
        try (WatchCursor watch =
                client.watches().open(WatchSpec.prefix(prefix).from(fromRevision).putsOnly())) {
            while (true) {
                if (watch.next() instanceof WatchSignal.Batch) {
                    return;
                }
            }
        } catch (EtcdException.Compacted _) {
            // The queue may have a value now; the caller checks again.
        }
    }
}
