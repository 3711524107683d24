package dev.plinth.walio.check;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Finds out how an ext4 file system is configured, with or without root. The main question is
 * whether it uses <em>fast commit</em>, a mode of the journal with which some kernels lose synced
 * data.
 *
 * <p>Fast commit is off with a kernel before 5.10, and without a journal. Otherwise this class
 * tries these sources, best first:
 *
 * <ol>
 *   <li>The feature bit in the superblock, readable by root and the group {@code disk}.
 *   <li>The line {@code fc_debug_force} in {@code /proc/fs/ext4/DEV/options}. If present, fast
 *       commit is on. If absent, we know nothing: only kernels built with CONFIG_EXT4_DEBUG print
 *       it.
 *   <li>The counters in {@code /proc/fs/ext4/DEV/fc_info}. Any fast or ineligible commit (one that
 *       had to be a normal one) means that it is on.
 *   <li>The same counters before and after the sync of a new file. With fast commit on, every sync
 *       counts as either fast or ineligible, so if they are still 0, it is off.
 * </ol>
 */
record Ext4Reader(SystemView system) {
    private static final Pattern COUNT = Pattern.compile("(\\d{1,18}) (commits|ineligible)");

    Ext4Facts read(Path directory, Mount mount, String device, KernelVersion kernel) {
        String procDir = "/proc/fs/ext4/" + device;
        Optional<String> effectiveOptions = system.text(procDir + "/options");
        List<String> options = new ArrayList<>(mount.options());
        effectiveOptions.ifPresent(text -> text.lines().map(String::strip).forEach(options::add));
        Optional<Ext4Superblock> superblock = superblock(mount, device);

        Optional<String> dataMode =
                options.stream()
                        .filter(option -> option.startsWith("data="))
                        .map(option -> option.substring("data=".length()))
                        .findFirst();
        // The effective options contain a data mode exactly when there is a journal. If they are
        // unreadable, assume a journal.
        boolean hasJournal =
                superblock
                        .map(Ext4Superblock::hasJournal)
                        .orElse(effectiveOptions.isEmpty() || dataMode.isPresent());
        Verdict verdict =
                detectFastCommit(directory, procDir, options, superblock, hasJournal, kernel);
        return new Ext4Facts(
                verdict.state(),
                verdict.evidence(),
                hasJournal,
                dataMode,
                options,
                superblock.map(Ext4Superblock::features).orElse(List.of()));
    }

    private Optional<Ext4Superblock> superblock(Mount mount, String device) {
        String path = mount.source().startsWith("/dev/") ? mount.source() : "/dev/" + device;
        return system.deviceBytes(path, Ext4Superblock.OFFSET, Ext4Superblock.BYTES)
                .flatMap(Ext4Superblock::parse);
    }

    private record Verdict(FastCommit state, String evidence) {}

    private Verdict detectFastCommit(
            Path directory,
            String procDir,
            List<String> options,
            Optional<Ext4Superblock> superblock,
            boolean hasJournal,
            KernelVersion kernel) {
        if (kernel.isKnown() && !kernel.hasFastCommit()) {
            return new Verdict(FastCommit.OFF, "kernel older than 5.10");
        }
        if (superblock.isPresent()) {
            boolean on = superblock.get().hasFastCommit();
            return new Verdict(on ? FastCommit.ON : FastCommit.OFF, "super block");
        }
        if (options.contains("fc_debug_force")) {
            return new Verdict(FastCommit.ON, "option fc_debug_force in " + procDir + "/options");
        }
        if (!hasJournal) {
            return new Verdict(FastCommit.OFF, "there is no journal");
        }
        return detectByCounters(directory, procDir + "/fc_info");
    }

    private Verdict detectByCounters(Path directory, String file) {
        long before = readCommitCount(file);
        if (before < 0) {
            return new Verdict(FastCommit.UNKNOWN, "neither super block nor counters readable");
        }
        if (before > 0) {
            return new Verdict(FastCommit.ON, "commits counted in " + file);
        }
        if (!system.syncSmallFile(directory)) {
            return new Verdict(FastCommit.UNKNOWN, "no commits in " + file + ", cannot write here");
        }
        return readCommitCount(file) > 0
                ? new Verdict(FastCommit.ON, "a sync counted in " + file)
                : new Verdict(FastCommit.OFF, "a sync not counted in " + file);
    }

    /** Number of fast and ineligible commits since the mount, or -1 if the kernel does not tell. */
    private long readCommitCount(String file) {
        Optional<String> info = system.text(file);
        if (info.isEmpty()) {
            return -1;
        }
        long sum = 0;
        boolean found = false;
        for (String line : info.get().lines().toList()) {
            Matcher matcher = COUNT.matcher(line.strip());
            if (matcher.matches()) {
                sum += Long.parseLong(matcher.group(1));
                found = true;
            }
        }
        return found ? sum : -1;
    }
}
