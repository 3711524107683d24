package dev.plinth.lab.keyspaces;

import dev.plinth.lab.compare.PeerCluster;
import dev.plinth.lab.compare.PeerMeasurement;
import dev.plinth.lab.compare.PeerProcess;
import java.io.File;
import java.io.IOException;
import java.time.Duration;
import java.util.List;

/**
 * The memory, disk space and CPU time that some members use, for {@code bench keyspaces}. A
 * megabyte is 10^6 bytes.
 *
 * @param residentMegabytes resident megabytes with mapped files; a page that processes share counts
 *     once
 * @param anonymousMegabytes resident megabytes without mapped files
 * @param diskMegabytes megabytes in the data directories
 * @param cpuMillisPerSecond milliseconds of CPU time per second
 */
record Usage(
        double residentMegabytes,
        double anonymousMegabytes,
        double diskMegabytes,
        double cpuMillisPerSecond) {
    private static final double MEGA = 1e6;

    /**
     * Waits for some time, and returns the sum of all members: their CPU time during the wait, and
     * their memory and disk space at its end.
     */
    static Usage measure(List<PeerCluster> clusters, Duration time)
            throws IOException, InterruptedException {
        double cpuBefore = cpuSeconds(clusters);
        long begin = System.nanoTime();
        PeerMeasurement.sleep(time);
        double cpuNanos = (cpuSeconds(clusters) - cpuBefore) * 1e9;
        double cpu = 1000 * cpuNanos / (System.nanoTime() - begin);
        double memory = 0;
        double anonymous = 0;
        double disk = 0;
        for (PeerCluster cluster : clusters) {
            memory += cluster.proportionalBytes();
            anonymous += cluster.anonymousBytes();
            for (PeerProcess member : cluster.members()) {
                disk += bytes(member.dataDir().toFile());
            }
        }
        return new Usage(memory / MEGA, anonymous / MEGA, disk / MEGA, cpu);
    }

    private static double cpuSeconds(List<PeerCluster> clusters) throws IOException {
        double sum = 0;
        for (PeerCluster cluster : clusters) {
            sum += cluster.cpuSeconds();
        }
        return sum;
    }

    /**
     * The size of a file, or of all files in a folder. A file that a member deletes meanwhile
     * counts as empty.
     */
    private static double bytes(File file) {
        File[] children = file.listFiles();
        if (children == null) {
            return (double) file.length();
        }
        double sum = 0;
        for (File child : children) {
            sum += bytes(child);
        }
        return sum;
    }

    Usage scaledBy(double factor) {
        return new Usage(
                residentMegabytes * factor,
                anonymousMegabytes * factor,
                diskMegabytes * factor,
                cpuMillisPerSecond * factor);
    }

    /**
     * Subtracts the memory and the disk space that the cluster used without keyspaces. It does not
     * subtract the CPU time, because the empty cluster had just started and so used more than
     * usual.
     */
    Usage minusBaseline(Usage empty) {
        return new Usage(
                residentMegabytes - empty.residentMegabytes,
                anonymousMegabytes - empty.anonymousMegabytes,
                diskMegabytes - empty.diskMegabytes,
                cpuMillisPerSecond);
    }
}
