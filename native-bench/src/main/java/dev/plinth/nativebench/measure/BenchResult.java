package dev.plinth.nativebench.measure;

import dev.plinth.walio.check.StorageReport;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The result of {@code plinth disk bench}, from which the reports and the verdict are made.
 *
 * @param startedWallMillis time of the start
 * @param machine processor and Java, in one line
 * @param storage the storage below the directory
 * @param directAlignmentBytes required alignment of positions and lengths, according to statx; 0 if
 *     direct writes are refused, -1 if unknown
 * @param zeroFillBytesPerSecond speed of filling a file with zeros, including the sync
 * @param processorsBusyShare share of the run in which the processors were busy or taken away by
 *     the host
 * @param processorsStolenShare share of the run in which the host took the processors away
 * @param cells the figures, with one cell for each combination of a write method ({@link
 *     WritePath}) and a load
 * @param unavailable methods that are not possible here, with the reason
 */
public record BenchResult(
        long startedWallMillis,
        String machine,
        BenchOptions options,
        StorageReport storage,
        int directAlignmentBytes,
        double zeroFillBytesPerSecond,
        double processorsBusyShare,
        double processorsStolenShare,
        List<Cell> cells,
        Map<WritePath, String> unavailable) {
    public BenchResult {
        cells = List.copyOf(cells);
        unavailable = Map.copyOf(unavailable);
    }

    /** The loads measured, in order. */
    public List<DiskLoad> loads() {
        return cells.stream().map(Cell::load).distinct().toList();
    }

    /** The cells of a load, in the order of the methods. */
    public List<Cell> cells(DiskLoad load) {
        return cells.stream().filter(cell -> cell.load().equals(load)).toList();
    }

    /** The figures of one method under one load; empty if no write was measured. */
    public Optional<Cell> cell(WritePath path, DiskLoad load) {
        return cells.stream()
                .filter(cell -> cell.writePath() == path && cell.load().equals(load))
                .filter(cell -> cell.count() > 0)
                .findFirst();
    }

    /**
     * The load that determines the verdict: 4 KiB commits by one writer without a second writer. If
     * that was not measured, the first load.
     */
    public DiskLoad baseLoad() {
        List<DiskLoad> loads = cells.isEmpty() ? options.loads() : loads();
        return loads.stream().filter(DiskLoad::isBase).findFirst().orElse(loads.getFirst());
    }
}
