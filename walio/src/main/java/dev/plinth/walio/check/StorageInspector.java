package dev.plinth.walio.check;

import dev.plinth.walio.io.FileSystemStatus;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * Checks the file system and the device that hold a path for known problems.
 *
 * <p>The server calls it once at start for the data directory and once for the directory of the
 * write-ahead log, before writing anything. The directories need not exist yet. It takes
 * milliseconds, plus one sync if nothing else shows whether ext4's fast commit is on (see {@link
 * Ext4Reader}). {@code docs/hardware.md} lists the problems and how each is detected.
 */
public final class StorageInspector {
    /** How many nested loop devices to follow. */
    private static final int LOOP_DEPTH_MAX = 4;

    private final SystemView system;

    /** Reads the machine through the given view. */
    public StorageInspector(SystemView system) {
        this.system = system;
    }

    /**
     * Collects facts and findings for a path.
     *
     * @param path a directory or file; if it does not exist, its nearest existing parent is checked
     * @throws IOException if not even {@code statfs} works there
     */
    public StorageReport inspect(Path path) throws IOException {
        StorageFacts facts = collectFacts(system.existing(path));
        Findings findings = new Findings();
        applyRules(facts, findings);
        checkBelowLoopDevices(facts, findings);
        return new StorageReport(facts, findings.sorted());
    }

    private StorageFacts collectFacts(Path path) throws IOException {
        KernelVersion kernel =
                KernelVersion.parse(system.text("/proc/sys/kernel/osrelease").orElse("unknown"));
        FileSystemStatus space = system.fileSystem(path);
        Optional<Mount> mount =
                MountTable.parse(system.text("/proc/self/mountinfo").orElse(""))
                        .mountContaining(path.toString());
        FileSystemKind kind =
                FileSystemKind.of(mount.map(Mount::type).orElse(""), space.typeMagic());
        BlockDeviceReader devices = new BlockDeviceReader(system);
        Optional<BlockDevice> device = mount.flatMap(devices::deviceOf);
        Optional<Ext4Facts> ext4 = Optional.empty();
        if (kind == FileSystemKind.EXT4 && mount.isPresent()) {
            String name =
                    device.map(BlockDevice::name)
                            .orElse(BlockDeviceReader.baseName(mount.get().source()));
            ext4 = Optional.of(new Ext4Reader(system).read(path, mount.get(), name, kernel));
        }
        return new StorageFacts(
                path,
                kernel,
                mount,
                kind,
                space,
                ext4,
                device,
                system.directAlignment(path),
                swapUsedBytes());
    }

    /** Applies all rules to the facts, and collects their findings. */
    private static void applyRules(StorageFacts facts, Findings findings) {
        new FileSystemRules(facts, findings).apply();
        facts.ext4().ifPresent(ext4 -> new Ext4Rules(facts, ext4, findings).apply());
        facts.device().ifPresent(device -> new DeviceRules(findings).apply(device));
        new HostRules(facts, findings).apply();
    }

    /**
     * A loop device is only as good as the file system that contains its file, so this method adds
     * that file system's errors and warnings to {@code findings}.
     */
    private void checkBelowLoopDevices(StorageFacts outer, Findings findings) throws IOException {
        StorageFacts facts = outer;
        for (int depth = 0; depth < LOOP_DEPTH_MAX; depth++) {
            Optional<BlockDevice> loop = facts.device().filter(d -> d.backingFile().isPresent());
            if (loop.isEmpty()) {
                return;
            }
            Path file = Path.of(loop.get().backingFile().get());
            facts = collectFacts(system.existing(file));
            Findings below = new Findings();
            applyRules(facts, below);
            for (Finding finding : below.sorted()) {
                if (finding.level() != Level.INFO) {
                    findings.add(markAsBelowLoop(loop.get(), finding));
                }
            }
        }
    }

    private static Finding markAsBelowLoop(BlockDevice loop, Finding finding) {
        return new Finding(
                finding.check(),
                finding.level(),
                "below " + loop.name() + ": " + finding.fact(),
                finding.consequence(),
                finding.remedy());
    }

    /**
     * Sum of the column "Used" in /proc/swaps, in bytes. Includes swap in compressed memory (zram),
     * which costs CPU time instead of disk time.
     */
    private long swapUsedBytes() {
        List<String> lines = system.text("/proc/swaps").orElse("").lines().skip(1).toList();
        long kibibytes = 0;
        for (String line : lines) {
            String[] columns = line.strip().split("\\s+", -1);
            if (columns.length >= 4 && columns[3].matches("\\d{1,15}")) {
                kibibytes += Long.parseLong(columns[3]);
            }
        }
        return kibibytes << 10;
    }
}
