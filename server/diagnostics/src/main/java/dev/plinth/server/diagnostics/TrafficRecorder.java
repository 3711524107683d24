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
 * thread may use it.
 *
 * <p>For most calls, this only draws a random number. A call that the {@link Sampler} picks also
 * costs a lock and three lookups, and gets a <em>weight</em>: the number of calls that it stands
 * for. The tables have a fixed size.
 *
 * <p>A call is counted under the first of its keys that begins with the requested prefix. The key
 * of a range is the range's start. If a prefix was requested, calls without such a key are left
 * out.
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
     * @param ignoredMethod the gRPC method of {@code top} itself. Its calls last for the whole
     *     interval, so their time would hide that of all others
     * @param random returns random numbers; must be thread-safe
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

    /** Estimates the maximum heap that the three tables take. */
    static long heapBytesMax(PrefixLevels levels) {
        return TrafficTable.ROWS_MAX * (3L * ROW_BYTES + NAME_CHARS_MAX + levels.relevantBytes());
    }

    @Override
    public void onCallEnded(EndedCall call) {
        int weight = sampler.drawWeight(call.requestBytes() + call.result().bytes());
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
                        /* name= */ "",
                        /* calls= */ weight,
                        /* failed= */ call.result().status().isOk() ? 0 : weight,
                        /* receivedBytes= */ (long) weight * call.requestBytes(),
                        /* sentBytes= */ weight * call.result().bytes(),
                        /* nanos= */ weight * (now - call.startNanos()),
                        /* watchers= */ 0,
                        weight * call.waitedNanos());
        Origin origin = call.origin();
        synchronized (this) {
            sampler.recordPick(weight, now);
            add(origin, user, key, load);
        }
    }

    @Override
    public void onEventsSent(ActiveWatcher watcher, long bytes) {
        int weight = sampler.drawWeight(bytes);
        if (weight > 0) {
            long now = clock.monotonicNanos();
            synchronized (this) {
                sampler.recordPick(weight, now);
                add(
                        watcher.origin(),
                        watcher.user(),
                        watcher.key(),
                        new TrafficRow(
                                /* name= */ "",
                                /* calls= */ 0,
                                /* failed= */ 0,
                                /* receivedBytes= */ 0,
                                /* sentBytes= */ weight * bytes,
                                /* nanos= */ 0,
                                /* watchers= */ 0));
            }
        }
    }

    private void add(Origin origin, String user, byte[] key, TrafficRow load) {
        if (!levels.covers(key)) {
            return;
        }
        String name = user.isEmpty() ? origin.commonName() : user;
        total = total.plus(load);
        users.add(SafeText.cutName(name, NAME_CHARS_MAX), load);
        addresses.add(origin.host(), load);
        // ISO-8859-1 maps each byte to one character, so any key can be a name.
        prefixes.add(new String(levels.groupOf(key), ISO_8859_1), load);
    }

    /**
     * The request's first key that begins with the prefix, cut to the bytes that decide its row;
     * empty if there is none.
     */
    private byte[] keyOf(@Nullable MessageLite request) {
        return switch (request) {
            case PutRequest put -> truncatedIfUnderPrefix(put.getKey());
            case RangeRequest range -> truncatedIfUnderPrefix(range.getKey());
            case DeleteRangeRequest delete -> truncatedIfUnderPrefix(delete.getKey());
            case WatchCreateRequest watch -> truncatedIfUnderPrefix(watch.getKey());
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
            byte[] key = truncatedIfUnderPrefix(compare.getKey());
            if (key.length > 0) {
                return key;
            }
        }
        return NO_KEY;
    }

    private byte[] truncatedIfUnderPrefix(ByteString key) {
        byte[] truncated =
                key.substring(0, Math.min(key.size(), levels.relevantBytes())).toByteArray();
        return levels.covers(truncated) ? truncated : NO_KEY;
    }

    /**
     * Ends the interval, and counts the watchers. Remove the recorder from the observers first.
     *
     * @param limit how many of the largest rows to report for each measure: calls, bytes in each
     *     direction, time and watchers
     */
    public TrafficReport finish(String member, int limit) {
        double seconds = (clock.monotonicNanos() - startNanos) / 1e9;
        TrafficRow oneWatcher =
                new TrafficRow(
                        /* name= */ "",
                        /* calls= */ 0,
                        /* failed= */ 0,
                        /* receivedBytes= */ 0,
                        /* sentBytes= */ 0,
                        /* nanos= */ 0,
                        /* watchers= */ 1);
        // Lock for one watcher at a time, so that a call that is still being counted does not wait
        // for all of them.
        observers.forEachWatcher(watcher -> {
            synchronized (this) {
                add(watcher.origin(), watcher.user(), watcher.key(), oneWatcher);
            }
        });
        synchronized (this) {
            return new TrafficReport(
                    List.of(member),
                    seconds,
                    sampler.isEstimate(),
                    total,
                    users.largest(limit, total, SafeText::of),
                    addresses.largest(limit, total, SafeText::of),
                    prefixes.largest(limit, total, name -> SafeText.of(name.getBytes(ISO_8859_1))));
        }
    }
}
