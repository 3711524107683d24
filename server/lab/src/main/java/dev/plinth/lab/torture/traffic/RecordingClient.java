package dev.plinth.lab.torture.traffic;

import dev.plinth.client.Bytes;
import dev.plinth.client.Cmp;
import dev.plinth.client.Delete;
import dev.plinth.client.EtcdException;
import dev.plinth.client.Op;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.Put;
import dev.plinth.client.Range;
import dev.plinth.client.RangeResult;
import dev.plinth.client.Reason;
import dev.plinth.client.Txn;
import dev.plinth.client.TxnResult;
import dev.plinth.lab.torture.history.KeyVersion;
import dev.plinth.lab.torture.history.LongKeys;
import dev.plinth.lab.torture.history.NumberedValues;
import dev.plinth.lab.torture.history.Observation;
import dev.plinth.lab.torture.history.Operation;
import dev.plinth.lab.torture.history.Operation.Change;
import dev.plinth.lab.torture.history.Operation.Outcome;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import java.util.random.RandomGenerator;

/**
 * A client in a torture round that records its calls, so that they can be checked afterwards. It
 * makes one call at a time. For each, it records an {@link Operation} with what the call has read
 * and what it should change. If the client can reach several members, it switches to another one
 * after each call. Not thread-safe.
 */
public final class RecordingClient {
    /** The lease ID of keys that stay until they are deleted. */
    static final long NO_LEASE = 0;

    /**
     * Each write has a unique number, which is part of the written value. The numbers of client n
     * start at {@code n * NUMBERS_PER_CLIENT}.
     */
    private static final long NUMBERS_PER_CLIENT = 1_000_000_000_000L;

    private final int number;
    private final EndpointPicker picker;
    private final RandomGenerator random;
    private final LongSupplier clock;
    private final List<Operation> history = new ArrayList<>();
    private long lastWriteNumber;

    /**
     * Creates a client.
     *
     * @param number the client's number, counted from 1
     * @param clock nanoseconds since the start of the round
     */
    public RecordingClient(
            int number, EndpointPicker picker, RandomGenerator random, LongSupplier clock) {
        this.number = number;
        this.picker = picker;
        this.random = random;
        this.clock = clock;
        this.lastWriteNumber = number * NUMBERS_PER_CLIENT;
    }

    int number() {
        return number;
    }

    /** Name of the member that this client calls next. */
    String member() {
        return endpoint().member();
    }

    PlinthClient client() {
        return endpoint().client();
    }

    EndpointPicker.Endpoint endpoint() {
        return picker.current();
    }

    EndpointPicker.Endpoint endpointOtherThan(String member) {
        return picker.otherThan(member, now(), random);
    }

    void moveTo(EndpointPicker.Endpoint endpoint) {
        picker.moveTo(endpoint);
    }

    /** Turns to another member. Recorded calls do that by themselves. */
    void switchMember() {
        moveTo(endpointOtherThan(member()));
    }

    /** Turns away from a member that has failed a call. Recorded calls do that by themselves. */
    void avoidCurrentMember() {
        picker.recordFailure(now());
        switchMember();
    }

    public RandomGenerator random() {
        return random;
    }

    /** Nanoseconds since the start of the round. */
    long now() {
        return clock.getAsLong();
    }

    /**
     * Returns the calls so far. Other threads may read the list only after the client's last call.
     */
    public List<Operation> history() {
        return history;
    }

    /** Whether the item is the result of this client's last write. */
    boolean isOwnLastWrite(KeyVersion item) {
        return item.value() == lastWriteNumber;
    }

    /** Reads a key; empty if no response came. */
    Optional<KeyVersion> get(String key) {
        return read(key, Range.key(LongKeys.key(key)), "get " + key, /* mayBeStale= */ false);
    }

    /** Reads a key from this member's own data, which may be stale. */
    Optional<KeyVersion> getSerializable(String key) {
        return read(
                key,
                Range.key(LongKeys.key(key)).serializable(),
                "get --local " + key,
                /* mayBeStale= */ true);
    }

    private Optional<KeyVersion> read(String key, Range range, String what, boolean mayBeStale) {
        return call(
                what,
                /* observations= */ List.of(),
                /* changes= */ List.of(),
                () -> client().kv().range(range),
                (result, startNanos) -> {
                    KeyVersion item = itemOrAbsent(key, result);
                    recordSuccess(
                            what,
                            startNanos,
                            result.header().revision(),
                            mayBeStale,
                            observationOf(item),
                            /* changes= */ List.of());
                    return item;
                });
    }

    private static KeyVersion itemOrAbsent(String key, RangeResult result) {
        return result.items().isEmpty()
                ? KeyVersion.absent(key)
                : KeyVersion.of(result.items().getFirst());
    }

    private static List<Observation> observationOf(KeyVersion item) {
        return List.of(new Observation.Key(item));
    }

    /** Lists all keys with a prefix; empty if no response came. */
    public Optional<List<KeyVersion>> list(String prefix) {
        String what = "list " + prefix;
        return call(
                what,
                /* observations= */ List.of(),
                /* changes= */ List.of(),
                () -> client().kv().range(Range.prefix(Bytes.of(prefix))),
                (result, startNanos) -> {
                    List<KeyVersion> items = result.items().stream().map(KeyVersion::of).toList();
                    Observation observation =
                            new Observation.Keys(prefix, items.size(), Observation.digest(items));
                    recordSuccess(
                            what,
                            startNanos,
                            result.header().revision(),
                            /* mayBeStale= */ false,
                            List.of(observation),
                            /* changes= */ List.of());
                    return items;
                });
    }

    /** Writes a key; returns false if no response came. */
    boolean put(String key, long lease) {
        long value = ++lastWriteNumber;
        List<Change> changes = List.of(new Change(key, value, lease));
        String what = "put " + key + " = #" + value;
        return write(
                what,
                changes,
                () ->
                        client().kv()
                                .put(
                                        Put.of(LongKeys.key(key), NumberedValues.of(value))
                                                .lease(lease)),
                result -> result.header().revision());
    }

    /**
     * Writes a key in a transaction whose conditions always hold; returns false if no response
     * came. {@code neverRun} is the operation of the other branch.
     */
    boolean putWithTrueConditions(String key, List<Cmp> conditions, Op neverRun) {
        long value = ++lastWriteNumber;
        Txn txn =
                new Txn(
                        conditions,
                        List.of(Put.of(LongKeys.key(key), NumberedValues.of(value))),
                        List.of(neverRun));
        return write(
                "slowly put " + key + " = #" + value,
                List.of(new Change(key, value, NO_LEASE)),
                () -> client().kv().txn(txn),
                result -> result.header().revision());
    }

    /** Writes several keys in one transaction; returns false if no response came. */
    boolean putAll(List<String> keys) {
        List<Change> changes = new ArrayList<>();
        List<Put> puts = new ArrayList<>();
        for (String key : keys) {
            long value = ++lastWriteNumber;
            changes.add(new Change(key, value, /* lease= */ 0));
            puts.add(Put.of(LongKeys.key(key), NumberedValues.of(value)));
        }
        String what =
                String.format(Locale.ROOT, "put %d keys from %s on", keys.size(), keys.getFirst());
        return write(
                what,
                changes,
                () -> client().kv().txn(Txn.of(puts.toArray(Put[]::new))),
                result -> result.header().revision());
    }

    /** Sends a write without conditions. Returns whether the server confirmed it. */
    private <T> boolean write(
            String what, List<Change> changes, Supplier<T> call, ToLongFunction<T> revision) {
        return call(
                        what,
                        /* observations= */ List.of(),
                        changes,
                        call,
                        (result, startNanos) -> {
                            recordSuccess(
                                    what,
                                    startNanos,
                                    revision.applyAsLong(result),
                                    /* mayBeStale= */ false,
                                    /* observations= */ List.of(),
                                    changes);
                            return true;
                        })
                .orElse(false);
    }

    /** Deletes a key; returns false if no response came. */
    boolean delete(String key) {
        List<Change> changes = List.of(new Change(key, /* value= */ 0, /* lease= */ 0));
        String what = "delete " + key;
        return call(
                        what,
                        /* observations= */ List.of(),
                        changes,
                        () -> client().kv().delete(LongKeys.key(key)),
                        (result, startNanos) -> {
                            boolean existed = result.deleted() > 0;
                            recordSuccess(
                                    what,
                                    startNanos,
                                    result.header().revision(),
                                    /* mayBeStale= */ false,
                                    existed ? List.of() : observationOf(KeyVersion.absent(key)),
                                    existed ? changes : List.of());
                            return true;
                        })
                .orElse(false);
    }

    /**
     * Writes a key if it has not changed since it was seen, and reads it otherwise.
     *
     * @return the key as it is now; empty if no response came
     */
    Optional<KeyVersion> compareAndSwap(KeyVersion seen, long lease) {
        long value = ++lastWriteNumber;
        return sendConditional(
                seen,
                new Change(seen.key(), value, lease),
                Put.of(LongKeys.key(seen.key()), NumberedValues.of(value)).lease(lease));
    }

    /**
     * Deletes a key if it has not changed since it was seen, and reads it otherwise. Returns the
     * same as {@link #compareAndSwap}.
     */
    Optional<KeyVersion> compareAndDelete(KeyVersion seen) {
        return sendConditional(
                seen,
                new Change(seen.key(), /* value= */ 0, /* lease= */ 0),
                Delete.key(LongKeys.key(seen.key())));
    }

    private Optional<KeyVersion> sendConditional(KeyVersion seen, Change change, Op op) {
        String key = seen.key();
        Bytes keyBytes = LongKeys.key(key);
        String what =
                String.format(
                        Locale.ROOT,
                        "if %s is of revision %d, %s",
                        key,
                        seen.modRevision(),
                        change.isDeletion() ? "delete it" : "put #" + change.value());
        Txn txn =
                Txn.when(Cmp.modRevision(keyBytes).is(seen.modRevision()))
                        .then(op)
                        .orElse(Range.key(keyBytes));
        return call(
                what,
                observationOf(seen),
                List.of(change),
                () -> client().kv().txn(txn),
                (result, startNanos) -> recordConditional(seen, change, what, startNanos, result));
    }

    private KeyVersion recordConditional(
            KeyVersion seen, Change change, String what, long startNanos, TxnResult result) {
        long revision = result.header().revision();
        if (result.succeeded()) {
            // Deleting a key that does not exist changes nothing.
            boolean isChange = seen.exists() || !change.isDeletion();
            recordSuccess(
                    what,
                    startNanos,
                    revision,
                    /* mayBeStale= */ false,
                    observationOf(seen),
                    isChange ? List.of(change) : List.of());
            return change.isDeletion()
                    ? KeyVersion.absent(seen.key())
                    : seen.afterPut(change.value(), revision, change.lease());
        }
        KeyVersion current = itemOrAbsent(seen.key(), result.range(0));
        recordSuccess(
                what,
                startNanos,
                revision,
                /* mayBeStale= */ false,
                List.of(
                        new Observation.Key(current),
                        new Observation.ChangedSince(seen.key(), seen.modRevision())),
                /* changes= */ List.of());
        return current;
    }

    @FunctionalInterface
    private interface ResponseHandler<T, R> {
        R handle(T response, long startNanos);
    }

    /**
     * Sends a call, and then switches to another member. If the call fails, records the failure and
     * returns an empty result. Otherwise calls {@code onResponse}, which must record the success.
     *
     * @param observations what must have been true if the call took effect without a response
     * @param changes what the call changed in that case
     */
    private <T, R> Optional<R> call(
            String what,
            List<Observation> observations,
            List<Change> changes,
            Supplier<T> call,
            ResponseHandler<T, R> onResponse) {
        long startNanos = now();
        T response;
        try {
            response = call.get();
        } catch (EtcdException e) {
            recordFailure(what, startNanos, observations, changes, e);
            avoidCurrentMember();
            return Optional.empty();
        }
        R result = onResponse.handle(response, startNanos);
        switchMember();
        return Optional.of(result);
    }

    private void recordSuccess(
            String what,
            long startNanos,
            long revision,
            boolean mayBeStale,
            List<Observation> observations,
            List<Change> changes) {
        history.add(
                new Operation(
                        number,
                        member(),
                        what,
                        startNanos,
                        now(),
                        Outcome.DONE,
                        revision,
                        mayBeStale,
                        observations,
                        changes,
                        /* error= */ ""));
    }

    private void recordFailure(
            String what,
            long startNanos,
            List<Observation> observations,
            List<Change> changes,
            EtcdException failure) {
        // The write that exceeds the quota takes effect although the server returns "no space".
        boolean mayTakeEffect =
                failure instanceof EtcdException.OutcomeUnknown
                        || failure instanceof EtcdException.Cancelled
                        || failure.reason() == Reason.NO_SPACE;
        history.add(
                new Operation(
                        number,
                        member(),
                        what,
                        startNanos,
                        now(),
                        mayTakeEffect ? Outcome.UNKNOWN : Outcome.REFUSED,
                        /* revision= */ 0,
                        /* mayBeStale= */ false,
                        observations,
                        changes,
                        failure.code() + ": " + failure.getMessage()));
    }
}
