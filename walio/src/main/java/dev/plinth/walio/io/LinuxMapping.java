package dev.plinth.walio.io;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicBoolean;

/** A mapping made by {@code mmap(2)}. Closing its arena unmaps it. Any thread may use it. */
final class LinuxMapping implements Mapping {
    private static final long PAGE_BYTES = LinuxCalls.getpagesize();

    private final Path path;
    private final Arena arena = Arena.ofShared();
    private final AtomicBoolean closed = new AtomicBoolean();
    private final long address;
    private final MemorySegment segment;
    private final DeviceReadCounter readCounter;

    LinuxMapping(
            Path path, long address, long length, boolean writable, DeviceReadCounter readCounter) {
        this.path = path;
        this.readCounter = readCounter;
        this.address = address;
        MemorySegment bytes =
                MemorySegment.ofAddress(address)
                        .reinterpret(
                                length, arena, s -> LinuxCalls.munmap(s.address(), s.byteSize()));
        this.segment = writable ? bytes : bytes.asReadOnly();
    }

    @Override
    public MemorySegment segment() {
        return segment;
    }

    @Override
    public void advise(Advice advice, long offset, long length) throws IOException {
        long start = checkedPageStart(offset, length);
        long bytes = offset + length - start;
        if (LinuxCalls.madvise(address + start, bytes, advice.value) < 0
                && !LinuxCalls.isUnsupportedOrForbidden(LinuxCalls.errno())) {
            throw new PosixException("madvise", path, LinuxCalls.errno());
        }
    }

    @Override
    public List<Range> uncached(long offset, long length) {
        long start = checkedPageStart(offset, length);
        long bytes = offset + length - start;
        List<Range> ranges = new ArrayList<>();
        try (Arena callArena = Arena.ofConfined()) {
            MemorySegment cached = callArena.allocate(Math.ceilDiv(bytes, PAGE_BYTES));
            // If the call fails, nothing is known, and the result is empty.
            if (LinuxCalls.mincore(address + start, bytes, cached) < 0) {
                return ranges;
            }
            // mincore gives one byte per page, whose lowest bit means cached. A cached page, or the
            // end, closes the current run of uncached pages.
            long firstUncached = 0;
            for (long page = 0; page <= cached.byteSize(); page++) {
                if (page == cached.byteSize()
                        || (cached.get(ValueLayout.JAVA_BYTE, page) & 1) != 0) {
                    if (firstUncached < page) {
                        long from = start + firstUncached * PAGE_BYTES;
                        long to = Math.min(start + page * PAGE_BYTES, segment.byteSize());
                        ranges.add(new Range(from, to - from));
                    }
                    firstUncached = page + 1;
                }
            }
        }
        return ranges;
    }

    @Override
    public long deviceReads() {
        return readCounter.sectorsRead();
    }

    @Override
    public void lockInMemory(long offset, long length) throws IOException {
        long start = checkedPageStart(offset, length);
        if (LinuxCalls.mlock(address + start, offset + length - start) < 0) {
            int errno = LinuxCalls.errno();
            // The kernel's "cannot allocate memory" misleads: the cause is almost always the limit.
            String detail = "up to byte " + (offset + length) + "; ulimit -l must allow that much";
            throw new PosixException("mlock", path, errno, detail);
        }
    }

    @Override
    public void unlock(long offset, long length) throws IOException {
        long start = checkedPageStart(offset, length);
        if (LinuxCalls.munlock(address + start, offset + length - start) < 0
                && !LinuxCalls.isUnsupportedOrForbidden(LinuxCalls.errno())) {
            throw new PosixException("munlock", path, LinuxCalls.errno());
        }
    }

    /** Checks a range, and rounds its start down to a page boundary. */
    private long checkedPageStart(long offset, long count) {
        Objects.checkFromIndexSize(offset, count, segment.byteSize());
        if (closed.get()) {
            throw new IllegalStateException("mapping is closed: " + path);
        }
        return offset - offset % PAGE_BYTES;
    }

    @Override
    public void close() {
        if (closed.compareAndSet(false, true)) {
            readCounter.close();
            arena.close();
        }
    }
}
