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
 * Measures each {@link WritePath} in the log's own directory. The paths take turns at durably
 * overwriting one block, each in its own temporary file of zeros. This takes 40 syncs for each of
 * up to four paths. On a slow disk, the probe ends early, when a sixth of its time limit has passed
 * and each path has three measurements. If it reaches the limit itself, it has no result. Only one
 * thread may use a probe.
 */
final class WritePathProbe {
    private static final int BLOCK = 4096;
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
    private static final class Lane {
        final WritePath path;
        final Path name;
        final SegmentFile file;
        final List<Long> nanos = new ArrayList<>();

        Lane(WritePath path, Path name, SegmentFile file) {
            this.path = path;
            this.name = name;
            this.file = file;
        }

        Timings timings() {
            return new Timings(path, nanos);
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
        List<Lane> lanes = new ArrayList<>();
        long giveUpNanos = clock.monotonicNanos() + limitNanos;
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment zeros = arena.allocate((long) (WARM_UP_ROUNDS + ROUNDS) * BLOCK, BLOCK);
            for (WritePath path : WritePath.values()) {
                if (clock.monotonicNanos() > giveUpNanos) {
                    return List.of();
                }
                if (isDirectPossible || !path.isDirect()) {
                    lanes.add(open(path, zeros));
                }
            }
            MemorySegment block = arena.allocate(BLOCK, BLOCK).fill((byte) 1);
            if (!run(lanes, block, giveUpNanos)) {
                return List.of();
            }
            // A file switches to another write path if the system refuses its own. Its measurements
            // are then left out.
            return lanes.stream()
                    .filter(lane -> lane.file.writePath() == lane.path && !lane.nanos.isEmpty())
                    .map(Lane::timings)
                    .toList();
        } catch (PosixException e) {
            if (e.errno() != Errno.ENOSPC && e.errno() != Errno.EDQUOT) {
                throw e;
            }
            return List.of();
        } finally {
            for (Lane lane : lanes) {
                lane.file.close();
                disk.unlink(lane.name);
            }
        }
    }

    private Lane open(WritePath path, MemorySegment zeros) throws IOException {
        Path name = directory.resolve("probe-" + path.label() + ".tmp");
        SegmentFile file = SegmentFile.create(disk, name, path, /* sync= */ true);
        try {
            file.writer().ftruncate(0);
            file.writer().pwrite(zeros, 0);
            file.writer().fsync();
            return new Lane(path, name, file);
        } catch (IOException | RuntimeException e) {
            file.close();
            disk.unlink(name);
            throw e;
        }
    }

    /**
     * Times the writes of all lanes, and adds the times to them. Returns false if the disk was too
     * slow for enough measurements.
     */
    private boolean run(List<Lane> lanes, MemorySegment block, long giveUpNanos)
            throws IOException {
        long earlyEndNanos = clock.monotonicNanos() + limitNanos / EARLY_END_DIVISOR;
        for (int round = 0; round < WARM_UP_ROUNDS + ROUNDS; round++) {
            boolean isLate = clock.monotonicNanos() > earlyEndNanos;
            if (isLate && lanes.stream().allMatch(lane -> lane.nanos.size() >= ROUNDS_MIN)) {
                return true;
            }
            for (int i = 0; i < lanes.size(); i++) {
                // Alternate the direction, so that no path always runs after the same other one.
                Lane lane = lanes.get(round % 2 == 0 ? i : lanes.size() - 1 - i);
                long start = clock.monotonicNanos();
                if (start > giveUpNanos) {
                    return false;
                }
                lane.file.writeDurably(block, BLOCK, (long) round * BLOCK);
                long took = clock.monotonicNanos() - start;
                if (round >= WARM_UP_ROUNDS || isLate) { // a slow disk gets a shorter warm-up
                    lane.nanos.add(took);
                }
            }
        }
        return true;
    }
}
