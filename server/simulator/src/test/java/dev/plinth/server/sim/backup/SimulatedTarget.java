package dev.plinth.server.sim.backup;

import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.Target;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.Timeline;
import dev.plinth.server.testing.MemoryTarget;
import java.io.IOException;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * The target of the backup, with its faults. While its volume is away, members see the empty
 * directory under it, which takes their objects without an error.
 */
final class SimulatedTarget {
    private static final String KEYSPACES = Archive.KEYSPACES + "/";

    private final Timeline time;
    private final RandomGenerator random;

    /** Runs when objects disappear from the members' view. */
    private final Runnable onLoss;

    private final MemoryTarget volume = new MemoryTarget();
    private final MemoryTarget mountPoint = new MemoryTarget();
    private boolean isAway;
    private boolean forbidsDeletions;
    private int losses;
    private double failureRate;
    private long failingUntil;
    private long refusingDeletionsUntil;

    /** After so many calls, the volume goes or comes; that is, in the middle of a member's step. */
    private int callsToSwap;

    SimulatedTarget(Timeline time, RandomGenerator random, Runnable onLoss) {
        this.time = time;
        this.random = random;
        this.onLoss = onLoss;
    }

    /** What a tool would find now. It does not fail. */
    Target visible() {
        return isAway ? mountPoint : volume;
    }

    /** Like a bucket whose members may only write, and which has its own rule for old objects. */
    void forbidDeletions() {
        forbidsDeletions = true;
        time.tell(() -> "target: never lets a member delete");
    }

    /** Makes one fault happen. */
    void harm() {
        long nanos = random.nextLong(2 * SimulationOptions.SECOND);
        switch (random.nextInt(6)) {
            case 0 -> {
                failureRate = random.nextBoolean() ? 1 : random.nextDouble() / 3;
                failingUntil = time.now() + nanos;
                time.tell(() -> "target: %.0f %% of calls fail".formatted(100 * failureRate));
            }
            case 1 -> {
                refusingDeletionsUntil = time.now() + nanos;
                time.tell(() -> "target: refuses deletions");
            }
            case 2, 3 -> {
                if (!isAway) {
                    callsToSwap = 1 + random.nextInt(5);
                    time.after(nanos, () -> callsToSwap = isAway ? 1 + random.nextInt(5) : 0);
                }
            }
            default -> lose();
        }
    }

    private void swap() {
        isAway = !isAway;
        time.tell(() -> isAway ? "target: the volume vanishes" : "target: the volume returns");
        lost();
    }

    private void lost() {
        losses++;
        onLoss.run();
    }

    /** How often objects have disappeared. */
    int losses() {
        return losses;
    }

    /** The folders of the keyspaces, with their slashes. */
    private List<String> keyspaceFolders() {
        return volume.names(KEYSPACES).stream()
                .map(name -> name.substring(0, name.indexOf('/', KEYSPACES.length()) + 1))
                .distinct()
                .toList();
    }

    /**
     * Fails for a while. Each keyspace loses its folder, or only what no listing of folders shows.
     */
    void hitAllKeyspaces(long nanos) {
        failureRate = 1;
        failingUntil = time.now() + nanos;
        for (String folder : keyspaceFolders()) {
            String kind = random.nextBoolean() ? "" : "/parts/";
            volume.objects
                    .keySet()
                    .removeIf(name -> name.startsWith(folder) && name.contains(kind));
            time.tell(() -> "target: loses " + folder + "*" + kind);
        }
        lost();
    }

    private void lose() {
        List<String> kinds = List.of("/changes/", "/changes/", "/parts/", "/copies/", "/label", "");
        List<String> folders = keyspaceFolders();
        String folder =
                folders.isEmpty() || random.nextBoolean()
                        ? ""
                        : folders.get(random.nextInt(folders.size()));
        List<String> names =
                volume.names(kinds.get(random.nextInt(kinds.size()))).stream()
                        .filter(name ->
                                folder.isEmpty()
                                        ? !name.startsWith(KEYSPACES)
                                        : name.startsWith(folder))
                        .toList();
        int count =
                random.nextInt(8) == 0
                        ? names.size()
                        : Math.min(names.size(), 1 + random.nextInt(3));
        for (int i = 0; i < count; i++) {
            // Mostly recent ones, because a restore of the newest state needs no others.
            String name =
                    count == names.size()
                            ? names.get(i)
                            : names.get(
                                    names.size() - 1 - random.nextInt(Math.min(names.size(), 8)));
            volume.objects.remove(name);
            time.tell(() -> "target: loses " + name);
        }
        lost();
    }

    /** Ends all faults. */
    void heal() {
        failingUntil = 0;
        refusingDeletionsUntil = 0;
        callsToSwap = 0;
        if (isAway) {
            swap();
        }
    }

    /** The target as a member sees it. */
    Target view(Runnable onFailure) {
        return new Target() {
            private Target reach() throws IOException {
                if (callsToSwap > 0 && --callsToSwap == 0) {
                    swap();
                }
                mayFail();
                return visible();
            }

            private void mayFail() throws IOException {
                if (time.now() < failingUntil && random.nextDouble() < failureRate) {
                    onFailure.run();
                    throw new IOException("the target is down");
                }
            }

            @Override
            public void put(String name, byte[] data, int length) throws IOException {
                reach().put(name, data, length);
                time.fact(name.hashCode(), 0, 0);
                // The response is lost.
                mayFail();
            }

            @Override
            public byte[] get(String name) throws IOException {
                return reach().get(name);
            }

            @Override
            public List<Item> list(String folder, String after, int max) throws IOException {
                return reach().list(folder, after, max);
            }

            @Override
            public List<String> folders() throws IOException {
                return reach().folders();
            }

            @Override
            public void delete(String name) throws IOException {
                if (forbidsDeletions || time.now() < refusingDeletionsUntil) {
                    throw new IOException("access denied");
                }
                reach().delete(name);
            }

            @Override
            public void close() {}
        };
    }
}
