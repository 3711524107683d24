package dev.plinth.walio.io.sim;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.IntUnaryOperator;
import java.util.function.LongFunction;

/**
 * The content of one simulated file. For each sector and for the file's length, it keeps the
 * durable version and every version written since the last sync. After a power loss, any of them
 * may remain.
 *
 * <p>A sector (512 bytes) is written completely or not at all. Rewriting the same bytes creates no
 * new version. Sectors of zeros take no memory. Guarded by the disk's lock.
 */
final class Content {
    static final int SECTOR = 512;
    static final int BLOCK = 4096;
    private static final byte[] ZEROS = new byte[SECTOR];

    private final Map<Long, byte[]> durable = new HashMap<>();
    private final Map<Long, List<byte[]>> pending = new HashMap<>();

    /**
     * Sectors whose write-back failed, with the content that the device has instead. The page cache
     * still shows the new content and considers it clean, so later syncs skip these sectors until
     * they are written again.
     */
    private final Map<Long, byte[]> abandoned = new TreeMap<>();

    private final BitSet allocatedBlocks = new BitSet();
    private final List<Long> pendingSizes = new ArrayList<>();
    private long size;
    private long durableSize;
    private long changes;

    /** Rises whenever a reader could see other bytes or another length. */
    long changes() {
        return changes;
    }

    long size() {
        return size;
    }

    long allocatedBytes() {
        return (long) allocatedBlocks.cardinality() * BLOCK;
    }

    private byte[] sector(long number) {
        List<byte[]> versions = pending.get(number);
        return versions != null ? versions.getLast() : durable.getOrDefault(number, ZEROS);
    }

    /** What every process sees: the page cache. */
    long read(MemorySegment target, long position) {
        return read(target, position, this::sector);
    }

    /**
     * What a direct read sees. It first writes dirty pages to the device, but not those that a
     * failed sync has lost.
     */
    long readFromDevice(MemorySegment target, long position) {
        return read(
                target,
                position,
                number -> {
                    byte[] onDevice = abandoned.get(number);
                    return onDevice != null ? onDevice : sector(number);
                });
    }

    private long read(MemorySegment target, long position, LongFunction<byte[]> sectors) {
        long length = Math.min(target.byteSize(), Math.max(0, size - position));
        long done = 0;
        while (done < length) {
            long at = position + done;
            int inSector = (int) (at % SECTOR);
            int n = (int) Math.min(SECTOR - inSector, length - done);
            MemorySegment.copy(
                    sectors.apply(at / SECTOR), inSector, target, ValueLayout.JAVA_BYTE, done, n);
            done += n;
        }
        return length;
    }

    void write(MemorySegment source, long position) {
        long length = source.byteSize();
        allocate(position, length);
        // Most sectors of a write are unchanged, so only the others get a copy of their own.
        byte[] updated = new byte[SECTOR];
        long done = 0;
        while (done < length) {
            long at = position + done;
            int inSector = (int) (at % SECTOR);
            int n = (int) Math.min(SECTOR - inSector, length - done);
            byte[] old = sector(at / SECTOR);
            if (n < SECTOR) {
                System.arraycopy(old, 0, updated, 0, SECTOR);
            }
            MemorySegment.copy(source, ValueLayout.JAVA_BYTE, done, updated, inSector, n);
            if (!Arrays.equals(old, updated) || abandoned.containsKey(at / SECTOR)) {
                put(at / SECTOR, updated.clone());
            }
            done += n;
        }
        if (position + length > size) {
            resize(position + length);
        }
    }

    private void put(long number, byte[] bytes) {
        abandoned.remove(number);
        changes += Arrays.equals(sector(number), bytes) ? 0 : 1;
        byte[] stored = Arrays.equals(bytes, ZEROS) ? ZEROS : bytes;
        pending.computeIfAbsent(number, k -> new ArrayList<>(2)).add(stored);
    }

    private void resize(long newSize) {
        changes++;
        size = newSize;
        pendingSizes.add(newSize);
    }

    /** How much the file's allocated space would grow if this range were written or reserved. */
    long missingBytes(long position, long length) {
        if (length == 0) {
            return 0;
        }
        int first = (int) (position / BLOCK);
        int end = (int) ((position + length - 1) / BLOCK) + 1;
        return (long) (end - first - allocatedBlocks.get(first, end).cardinality()) * BLOCK;
    }

    void allocate(long position, long length) {
        if (length > 0) {
            allocatedBlocks.set(
                    (int) (position / BLOCK), (int) ((position + length - 1) / BLOCK) + 1);
        }
    }

    void extendTo(long end) {
        if (end > size) {
            resize(end);
        }
    }

    void zero(long position, long length) {
        long end = position + length;
        for (long number : sectorsFrom(position / SECTOR)) {
            long start = number * SECTOR;
            if (start >= end) {
                continue;
            }
            byte[] old = sector(number);
            byte[] updated = old.clone();
            int from = (int) Math.max(0, position - start);
            int to = (int) Math.min(SECTOR, end - start);
            Arrays.fill(updated, from, to, (byte) 0);
            if (!Arrays.equals(old, updated) || abandoned.containsKey(number)) {
                put(number, updated);
            }
        }
    }

    private List<Long> sectorsFrom(long first) {
        Set<Long> numbers = new HashSet<>(durable.keySet());
        numbers.addAll(pending.keySet());
        return numbers.stream().filter(n -> n >= first).sorted().toList();
    }

    void truncate(long newSize) {
        if (newSize < size) {
            zero(newSize, size - newSize);
            int firstFreed = (int) ((newSize + BLOCK - 1) / BLOCK);
            allocatedBlocks.clear(firstFreed, Math.max(firstFreed, allocatedBlocks.length()));
        }
        if (newSize != size) {
            resize(newSize);
        }
    }

    /** Makes everything written durable, except what an earlier failed sync has lost. */
    void sync() {
        List.copyOf(pending.keySet()).forEach(this::sync);
        durableSize = size;
        pendingSizes.clear();
    }

    /** Makes the sectors of one range durable, and the file's length. */
    void sync(long position, long length) {
        for (long number = position / SECTOR; number * SECTOR < position + length; number++) {
            sync(number);
        }
        durableSize = size;
        pendingSizes.clear();
    }

    private void sync(long number) {
        List<byte[]> versions = pending.get(number);
        if (versions == null) {
            return;
        }
        byte[] onDevice = abandoned.get(number);
        if (onDevice == null) {
            pending.remove(number);
            store(number, versions.getLast());
        } else {
            // The device flushes its cache; the page is clean and stays as it is.
            store(number, onDevice);
        }
    }

    /**
     * Simulates a failed sync: the kernel marks the pages clean, so later syncs skip them.
     *
     * @param reached receives the number of versions of a sector (0 = the durable one) and returns
     *     the one that the device has
     */
    void abandon(IntUnaryOperator reached) {
        for (Map.Entry<Long, List<byte[]>> entry : new TreeMap<>(pending).entrySet()) {
            List<byte[]> versions = entry.getValue();
            long number = entry.getKey();
            if (abandoned.containsKey(number)) {
                continue;
            }
            int version = reached.applyAsInt(versions.size() + 1);
            if (version < versions.size()) {
                byte[] onDevice =
                        version == 0
                                ? durable.getOrDefault(number, ZEROS)
                                : versions.get(version - 1);
                abandoned.put(number, onDevice);
            }
        }
    }

    private void store(long number, byte[] bytes) {
        if (Arrays.equals(bytes, ZEROS)) {
            durable.remove(number);
        } else {
            durable.put(number, bytes);
        }
    }

    /** The content after a power loss: one version of each sector and of the length. */
    Content survivor(IntUnaryOperator chooseVersion) {
        Content found = new Content();
        int sizeChoice = chooseVersion.applyAsInt(pendingSizes.size() + 1);
        found.size = sizeChoice == 0 ? durableSize : pendingSizes.get(sizeChoice - 1);
        found.durableSize = found.size;
        durable.forEach((number, bytes) -> found.keep(number, bytes));
        for (Map.Entry<Long, List<byte[]>> entry : new TreeMap<>(pending).entrySet()) {
            byte[] onDevice = abandoned.get(entry.getKey());
            List<byte[]> versions = onDevice == null ? entry.getValue() : List.of(onDevice);
            int choice = chooseVersion.applyAsInt(versions.size() + 1);
            if (choice > 0) {
                found.durable.remove(entry.getKey());
                found.keep(entry.getKey(), versions.get(choice - 1));
            }
        }
        for (int block = 0; block < (found.size + BLOCK - 1) / BLOCK; block++) {
            if (allocatedBlocks.get(block)) {
                found.allocatedBlocks.set(block);
            }
        }
        return found;
    }

    private void keep(long number, byte[] bytes) {
        long start = number * SECTOR;
        if (start >= size || Arrays.equals(bytes, ZEROS)) {
            return;
        }
        byte[] kept = bytes;
        if (start + SECTOR > size) {
            kept = bytes.clone();
            Arrays.fill(kept, (int) (size - start), SECTOR, (byte) 0);
        }
        durable.put(number, kept);
    }
}
