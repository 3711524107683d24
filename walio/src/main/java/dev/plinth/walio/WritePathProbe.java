package dev.plinth.walio;

import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.PosixException;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Measures each {@link WritePath} (a method of writing durably, not a file path) in the log's own
 * directory. The write paths take turns at durably overwriting one block, each in its own temporary
 * file of zeros. Each of up to four write paths makes {@value #WARM_UP_ROUNDS} writes to warm up,
 * and then {@value #ROUNDS} measured ones.
 *
 * <p>On a slow disk, the probe ends early: once a sixth of its time limit has passed, and each
 * write path has three measurements. If it uses up the whole time limit, it has no result. Only one
 * thread may use a probe.
 */
final class WritePathProbe {
    private static final int BLOCK_BYTES = 4096;
    private static final int WARM_UP_ROUNDS = 8;
    private static final int ROUNDS = 32;
    private static final int ROUNDS_MIN = 3;
    private static final int EARLY_END_DIVISOR = 6;

    private final Disk disk;
    private final Clock clock;
    private final Path directory;
    private final long limitNanos;

    WritePathProbe(Disk disk, Clock clock, Path directory, long limitNanos) {
        this.disk = disk;
        this.clock = clock;
        this.directory = directory;
        this.limitNanos = limitNanos;
    }

    /** A path with its file and its measurements. */
    private static final class Candidate {
        final WritePath writePath;
        final Path filePath;
        final SegmentFile file;
        final List<Long> nanos = new ArrayList<>();

        Candidate(WritePath writePath, Path filePath, SegmentFile file) {
            this.writePath = writePath;
            this.filePath = filePath;
            this.file = file;
        }

        Timings timings() {
            return new Timings(writePath, nanos);
        }
    }

    /** How long each write of a path took, the fastest first. */
    record Timings(WritePath path, List<Long> nanos) {
        Timings {
            nanos = nanos.stream().sorted().toList();
        }

        /** The quartile with this number, from 0 to 3: 0 is the minimum, and 2 the median. */
        long quartile(int number) {
            return nanos.get(nanos.size() * number / 4);
        }
    }

    /**
     * Measures the paths that work here.
     *
     * @param isDirectPossible whether to try direct writes too
     * @return the measurements; empty on a full disk, and on one that is too slow to measure
     * @throws IOException if writing fails for another reason; the log could not write either
     */
    List<Timings> measure(boolean isDirectPossible) throws IOException {
        List<Candidate> candidates = new ArrayList<>();
        long deadlineNanos = clock.monotonicNanos() + limitNanos;
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment zeros =
                    arena.allocate((long) (WARM_UP_ROUNDS + ROUNDS) * BLOCK_BYTES, BLOCK_BYTES);
            for (WritePath path : WritePath.values()) {
                if (clock.monotonicNanos() > deadlineNanos) {
                    return List.of();
                }
                if (isDirectPossible || !path.isDirect()) {
                    candidates.add(open(path, zeros));
                }
            }
            MemorySegment block = arena.allocate(BLOCK_BYTES, BLOCK_BYTES).fill((byte) 1);
            if (!timeWrites(candidates, block, deadlineNanos)) {
                return List.of();
            }
            // A SegmentFile falls back to another write path if the kernel refuses the requested
            // one. Leave out such a candidate, because it has measured the wrong path.
            return candidates.stream()
                    .filter(candidate ->
                            candidate.file.writePath() == candidate.writePath
                                    && !candidate.nanos.isEmpty())
                    .map(Candidate::timings)
                    .toList();
        } catch (PosixException e) {
            if (e.errno() != Errno.ENOSPC && e.errno() != Errno.EDQUOT) {
                throw e;
            }
            return List.of();
        } finally {
            for (Candidate candidate : candidates) {
                candidate.file.close();
                disk.unlink(candidate.filePath);
            }
        }
    }

    private Candidate open(WritePath writePath, MemorySegment zeros) throws IOException {
        Path filePath = directory.resolve("probe-" + writePath.label() + ".tmp");
        SegmentFile file = SegmentFile.create(disk, filePath, writePath, /* isSyncEnabled= */ true);
        try {
            file.writer().ftruncate(0);
            file.writer().pwrite(zeros, 0);
            file.writer().fsync();
            return new Candidate(writePath, filePath, file);
        } catch (IOException | RuntimeException e) {
            file.close();
            disk.unlink(filePath);
            throw e;
        }
    }

    /**
     * Times the writes of all candidates, and stores the times in them. Returns false if the disk
     * was too slow for enough measurements.
     */
    private boolean timeWrites(List<Candidate> candidates, MemorySegment block, long deadlineNanos)
            throws IOException {
        long earlyEndNanos = clock.monotonicNanos() + limitNanos / EARLY_END_DIVISOR;
        for (int round = 0; round < WARM_UP_ROUNDS + ROUNDS; round++) {
            boolean isLate = clock.monotonicNanos() > earlyEndNanos;
            if (isLate
                    && candidates.stream()
                            .allMatch(candidate -> candidate.nanos.size() >= ROUNDS_MIN)) {
                return true;
            }
            for (int i = 0; i < candidates.size(); i++) {
                // Alternate the direction, so that no path always runs after the same other one.
                Candidate candidate =
                        candidates.get(round % 2 == 0 ? i : candidates.size() - 1 - i);
                long start = clock.monotonicNanos();
                if (start > deadlineNanos) {
                    return false;
                }
                candidate.file.writeDurably(block, BLOCK_BYTES, (long) round * BLOCK_BYTES);
                long took = clock.monotonicNanos() - start;
                if (round >= WARM_UP_ROUNDS || isLate) { // a slow disk gets a shorter warm-up
                    candidate.nanos.add(took);
                }
            }
        }
        return true;
    }
}
