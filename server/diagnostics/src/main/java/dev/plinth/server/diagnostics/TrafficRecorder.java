package dev.plinth.server.diagnostics;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.mvcc.usage.PrefixLevels;
import dev.plinth.server.clients.activity.ActiveWatcher;
import dev.plinth.server.clients.activity.CallObserver;
import dev.plinth.server.clients.activity.CallObservers;
import dev.plinth.server.clients.activity.EndedCall;
import dev.plinth.server.clients.activity.Origin;
import dev.plinth.server.observability.SafeText;
import dev.plinth.walio.io.Clock;
import java.util.List;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Counts the calls of one interval by user, address and prefix, for {@code plinth ctl top}. Any
 * thread.
 *
 * <p>A call costs a random number. Only those that the {@link Sampler} picks cost a lock and three
 * lookups. The tables have a fixed size.
 *
 * <p>A call counts for the first of its keys that is below the prefix: for a range, that is its
 * start. With a prefix, calls without such a key are left out.
 */
public final class TrafficRecorder implements CallObserver {
    private static final byte[] NO_KEY = {};
    private static final int NAME_CHARS_MAX = 256;
    private static final int ROW_BYTES = 176;

    private final CallObservers observers;
    private final PrefixLevels levels;
    private final Clock clock;
    private final String ignoredMethod;
    private final long startNanos;
    private final Sampler sampler;

    // Guarded by this object's lock.
    private final TrafficTable users = new TrafficTable();
    private final TrafficTable addresses = new TrafficTable();
    private final TrafficTable prefixes = new TrafficTable();
    private TrafficRow total = TrafficRow.NONE;

    /**
     * Begins the interval. The caller adds the recorder to the observers, and removes it.
     *
     * @param ignoredMethod the call that waits for the interval, whose time would hide all others
     * @param random for any thread
     */
    public TrafficRecorder(
            CallObservers observers,
            PrefixLevels levels,
            String ignoredMethod,
            Clock clock,
            IntSupplier random) {
        this.observers = observers;
        this.levels = levels;
        this.ignoredMethod = ignoredMethod;
        this.clock = clock;
        this.startNanos = clock.monotonicNanos();
        this.sampler = new Sampler(random, startNanos);
    }

    /** About the most that the three tables take. */
    static long heapBytesMax(PrefixLevels levels) {
        return TrafficTable.ROWS_MAX * (3L * ROW_BYTES + NAME_CHARS_MAX + levels.relevantBytes());
    }

    @Override
    public void ended(EndedCall call) {
        int weight = sampler.weigh(call.requestBytes() + call.result().bytes());
        if (weight > 0 && !call.method().equals(ignoredMethod)) {
            count(call, weight);
        }
    }

    private void count(EndedCall call, int weight) {
        long now = clock.monotonicNanos();
        byte[] key = keyOf(call.request());
        String user = observers.userOf(call);
        TrafficRow load =
                new TrafficRow(
                        "",
                        weight,
                        call.result().status().isOk() ? 0 : weight,
                        (long) weight * call.requestBytes(),
                        weight * call.result().bytes(),
                        weight * (now - call.startNanos()),
                        0,
                        weight * call.waitedNanos());
        Origin origin = call.origin();
        synchronized (this) {
            sampler.picked(weight, now);
            add(origin, user, key, load);
        }
    }

    @Override
    public void sent(ActiveWatcher watcher, long bytes) {
        int weight = sampler.weigh(bytes);
        if (weight > 0) {
            long now = clock.monotonicNanos();
            synchronized (this) {
                sampler.picked(weight, now);
                add(
                        watcher.origin(),
                        watcher.user(),
                        watcher.key(),
                        new TrafficRow("", 0, 0, 0, weight * bytes, 0, 0));
            }
        }
    }

    private void add(Origin origin, String user, byte[] key, TrafficRow load) {
        if (!levels.covers(key)) {
            return;
        }
        String name = user.isEmpty() ? origin.certificate() : user;
        total = total.plus(load);
        users.add(name.substring(0, Math.min(name.length(), NAME_CHARS_MAX)), load);
        addresses.add(origin.host(), load);
        prefixes.add(new String(levels.groupOf(key), ISO_8859_1), load);
    }

    /** The start of the request's first key below the prefix; empty if it has none. */
    private byte[] keyOf(@Nullable MessageLite request) {
        return switch (request) {
            case PutRequest put -> covered(put.getKey());
            case RangeRequest range -> covered(range.getKey());
            case DeleteRangeRequest delete -> covered(delete.getKey());
            case WatchCreateRequest watch -> covered(watch.getKey());
            case TxnRequest txn -> keyOfTransaction(txn);
            case null, default -> NO_KEY;
        };
    }

    private byte[] keyOfTransaction(TxnRequest txn) {
        for (List<RequestOp> branch : List.of(txn.getSuccessList(), txn.getFailureList())) {
            for (RequestOp operation : branch) {
                byte[] key =
                        switch (operation.getRequestCase()) {
                            case REQUEST_PUT -> keyOf(operation.getRequestPut());
                            case REQUEST_RANGE -> keyOf(operation.getRequestRange());
                            case REQUEST_DELETE_RANGE -> keyOf(operation.getRequestDeleteRange());
                            case REQUEST_TXN -> keyOfTransaction(operation.getRequestTxn());
                            case REQUEST_NOT_SET -> NO_KEY;
                        };
                if (key.length > 0) {
                    return key;
                }
            }
        }
        for (Compare compare : txn.getCompareList()) {
            byte[] key = covered(compare.getKey());
            if (key.length > 0) {
                return key;
            }
        }
        return NO_KEY;
    }

    private byte[] covered(ByteString key) {
        byte[] start = key.substring(0, Math.min(key.size(), levels.relevantBytes())).toByteArray();
        return levels.covers(start) ? start : NO_KEY;
    }

    /**
     * Ends the interval, and counts the watchers. Remove the recorder from the observers first.
     *
     * @param limit how many rows to report by each measure
     */
    public TrafficReport finish(String member, int limit) {
        double seconds = (clock.monotonicNanos() - startNanos) / 1e9;
        TrafficRow one = new TrafficRow("", 0, 0, 0, 0, 0, 1);
        // One at a time, so that a call that is still being counted does not wait for all of them.
        observers.forEachWatcher(watcher -> {
            synchronized (this) {
                add(watcher.origin(), watcher.user(), watcher.key(), one);
            }
        });
        synchronized (this) {
            return new TrafficReport(
                    List.of(member),
                    seconds,
                    sampler.hasSampled(),
                    total,
                    users.largest(limit, total, SafeText::of),
                    addresses.largest(limit, total, SafeText::of),
                    prefixes.largest(limit, total, name -> SafeText.of(name.getBytes(ISO_8859_1))));
        }
    }
}
