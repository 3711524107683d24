package dev.plinth.pagestore.model;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.ByteView;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.WriteTransaction;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.options.Options;
import dev.plinth.pagestore.typed.BucketMap;
import dev.plinth.pagestore.typed.Codec;
import dev.plinth.walio.io.Disk;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A random workload that keeps its buckets, maps, cursors, iterators and views, and goes on using
 * them after deletions, moves, commits, rollbacks and closes. Each use must agree with the model,
 * or throw the documented exception. Some changes are long enough to divide and to empty leaves.
 */
public final class OldHandles {
    private static final int KEYS = 3000;
    private static final int KEPT_MAX = 12;

    /** What the function of an update throws to roll it back. */
    private static final class Abort extends Error {}

    private record Handle(Bucket bucket, ModelBucket model) {}

    private final SplittableRandom random;
    private final List<Handle> handles = new ArrayList<>();

    /** Each of these makes one more use of a cursor, an iterator or a view. */
    private final List<Runnable> uses = new ArrayList<>();

    private ModelBucket committed = new ModelBucket();
    private ModelBucket root = committed;

    private OldHandles(long seed) {
        this.random = new SplittableRandom(seed);
    }

    /** Runs a workload on a new file. Fails at the first difference. */
    public static void run(Disk disk, Path path, Options options, long seed) {
        OldHandles workload = new OldHandles(seed);
        for (int session = 0; session < 2; session++) {
            try (Database database = Database.open(disk, path, options)) {
                for (int i = 0; i < 3; i++) {
                    workload.transact(database);
                    Replayer.verify(database, workload.committed);
                }
            }
            workload.uses.forEach(Runnable::run);
        }
    }

    private void transact(Database database) {
        root = committed.copy();
        try {
            database.update(transaction -> {
                for (int i = 0; i < 150; i++) {
                    step(transaction);
                }
                assertThat(root.differenceTo(transaction.root())).isNull();
                if (random.nextInt(5) == 0) {
                    throw new Abort();
                }
            });
            committed = root;
        } catch (Abort _) {
            // The caller verifies that nothing has changed.
        }
    }

    private void step(WriteTransaction transaction) {
        if (!uses.isEmpty() && random.nextBoolean()) {
            Runnable use = pick(uses);
            for (int i = random.nextInt(4); i >= 0; i--) {
                use.run();
            }
            return;
        }
        Handle top = new Handle(transaction.root(), root);
        Handle handle = handles.isEmpty() || random.nextInt(5) == 0 ? top : pick(handles);
        // The top bucket gets only buckets, as in bbolt.
        switch (random.nextInt(handle.equals(top) ? 6 : 16)) {
            case 0, 1, 2, 3 -> use(handle, this::openChild);
            case 4 -> use(handle, this::deleteChild);
            case 5 -> use(handle, from -> move(from, handles.isEmpty() ? top : pick(handles)));
            case 6, 7, 8 -> use(handle, this::putMany);
            case 9, 10 -> use(handle, this::deleteRange);
            case 11 -> use(handle, this::clear);
            case 12, 13 -> use(handle, this::keepCursor);
            case 14 -> use(handle, this::keepIterator);
            default -> use(handle, this::keepView);
        }
    }

    private <T> T pick(List<T> list) {
        return list.get(random.nextInt(list.size()));
    }

    private <T> void keep(List<T> list, T element) {
        if (list.size() == KEPT_MAX) {
            list.removeFirst();
        }
        list.add(element);
    }

    /** Runs an action that calls the handle first. It must throw if the handle is outdated. */
    private void use(Handle handle, Consumer<Handle> action) {
        if (!handle.bucket.transaction().isOpen()) {
            Replayer.expect(DatabaseException.TransactionClosed.class, () -> action.accept(handle));
        } else if (!Replayer.contains(root, handle.model)) {
            Replayer.expect(DatabaseException.BucketNotFound.class, () -> action.accept(handle));
        } else {
            action.accept(handle);
        }
    }

    private static byte[] key(int number) {
        return ByteBuffer.allocate(2).putShort((short) number).array();
    }

    /** Names lie between the keys. */
    private byte[] name() {
        return new byte[] {(byte) (5 * random.nextInt(3))};
    }

    private static BucketMap<byte[], byte[]> map(Handle handle) {
        return BucketMap.of(handle.bucket, Codec.BYTES, Codec.BYTES);
    }

    private void openChild(Handle handle) {
        byte[] name = name();
        Bucket child = handle.bucket.createBucketIfMissing(name);
        handle.model.entries.putIfAbsent(name, new ModelBucket());
        keep(handles, new Handle(child, requireNonNull(handle.model.bucket(name))));
    }

    private void deleteChild(Handle handle) {
        byte[] name = name();
        if (handle.bucket.bucket(name) != null) {
            handle.bucket.deleteBucket(name);
            handle.model.entries.remove(name);
        }
    }

    private void move(Handle from, Handle to) {
        byte[] name = name();
        if (from.bucket.bucket(name) == null || !to.bucket.transaction().isOpen()) {
            return;
        }
        ModelBucket moved = requireNonNull(from.model.bucket(name));
        if (!to.model.entries.containsKey(name) && !Replayer.contains(moved, to.model)) {
            use(
                    to,
                    _ -> {
                        from.bucket.moveBucket(name, to.bucket);
                        to.model.entries.put(name, from.model.entries.remove(name));
                    });
        }
    }

    private void putMany(Handle handle) {
        int start = random.nextInt(KEYS);
        int order = random.nextInt(3);
        for (int i = random.nextInt(3) == 0 ? random.nextInt(1500) : 2; i >= 0; i--) {
            int number = order == 0 ? random.nextInt(KEYS) : start + (order == 1 ? i : KEYS - i);
            byte[] value = new byte[random.nextInt(30)];
            random.nextBytes(value);
            map(handle).put(key(number % KEYS), value);
            handle.model.entries.put(key(number % KEYS), value);
        }
    }

    private void deleteRange(Handle handle) {
        int start = random.nextInt(KEYS);
        int end = start + random.nextInt(KEYS / 2);
        for (int number = start; number <= end; number++) {
            handle.bucket.delete(key(number));
            handle.model.entries.remove(key(number));
        }
    }

    private void clear(Handle handle) {
        map(handle).clear();
        handle.model.entries.values().removeIf(value -> value instanceof byte[]);
    }

    private void keepCursor(Handle handle) {
        Cursor cursor = handle.bucket.cursor();
        NavigableMap<byte[], Object> entries = handle.model.entries;
        byte[][] position = {new byte[0]};
        Consumer<Boolean> seek =
                isFirst -> {
                    position[0] = isFirst ? new byte[0] : key(random.nextInt(KEYS));
                    boolean found = isFirst ? cursor.first() : cursor.seek(position[0]);
                    requireAt(cursor, found, entries.ceilingKey(position[0]), position);
                };
        seek.accept(random.nextBoolean());
        Consumer<Handle> move =
                _ -> {
                    switch (random.nextInt(9)) {
                        case 0, 1, 2 ->
                                requireAt(
                                        cursor,
                                        cursor.next(),
                                        entries.higherKey(position[0]),
                                        position);
                        case 3, 4, 5 ->
                                requireAt(
                                        cursor,
                                        cursor.previous(),
                                        entries.lowerKey(position[0]),
                                        position);
                        case 6 -> {
                            boolean found = cursor.last();
                            position[0] = new byte[0];
                            byte[] last = entries.isEmpty() ? null : entries.lastKey();
                            requireAt(cursor, found, last, position);
                        }
                        default -> seek.accept(random.nextBoolean());
                    }
                };
        keep(uses, () -> use(handle, move));
    }

    private static void requireAt(
            Cursor cursor, boolean found, byte @Nullable [] expected, byte[][] position) {
        assertThat(found ? cursor.keyBytes() : null).isEqualTo(expected);
        if (expected != null) {
            position[0] = expected;
        }
    }

    private void keepIterator(Handle handle) {
        boolean isReversed = random.nextBoolean();
        var range = isReversed ? map(handle).entries().reversed() : map(handle).entries();
        Iterator<Map.Entry<byte[], byte[]>> iterator = range.iterator();
        NavigableMap<byte[], Object> all =
                isReversed ? handle.model.entries.descendingMap() : handle.model.entries;
        // What the iterator has still to return; nothing once it has ended.
        List<NavigableMap<byte[], Object>> rest = new ArrayList<>(List.of(all));
        Consumer<Handle> advance =
                _ -> {
                    boolean hasNext = iterator.hasNext();
                    byte[] key =
                            rest.stream()
                                    .flatMap(entries -> entries.entrySet().stream())
                                    .filter(entry -> entry.getValue() instanceof byte[])
                                    .map(Map.Entry::getKey)
                                    .findFirst()
                                    .orElse(null);
                    assertThat(hasNext ? iterator.next().getKey() : null).isEqualTo(key);
                    rest.clear();
                    if (key != null) {
                        rest.add(all.tailMap(key, false));
                        if (random.nextBoolean()) {
                            iterator.remove();
                            all.remove(key);
                        }
                    }
                };
        keep(uses, () -> use(handle, advance));
    }

    private void keepView(Handle handle) {
        byte[] key = key(random.nextInt(KEYS));
        ByteView view = new ByteView();
        if (handle.bucket.get(key, view)) {
            Object expected = handle.model.entries.get(key);
            Runnable read = () -> assertThat(view.toByteArray()).isEqualTo(expected);
            keep(
                    uses,
                    () -> {
                        if (handle.bucket.transaction().isOpen()) {
                            read.run();
                        } else {
                            Replayer.expect(DatabaseException.TransactionClosed.class, read);
                        }
                    });
        }
    }
}
