package dev.plinth.walio.check;

/**
 * The rules of the storage check for ext4. They add findings about the journal, its modes, and the
 * feature "fast commit", which journals small changes instead of whole blocks. Each finding has an
 * id, a fact, its consequence and a remedy.
 */
record Ext4Rules(StorageFacts facts, Ext4Facts ext4, Findings findings) {
    void apply() {
        checkFastCommit();
        if (!ext4.journal()) {
            findings.warning(
                    "no-journal",
                    "this ext4 has no journal",
                    "After a machine crash, fsck has to repair the file system. Renames and file"
                            + " sizes are not atomic, and files may end up in lost+found.",
                    "Add a journal (run tune2fs -O has_journal on the" + " unmounted device).");
        }
        ext4.dataMode().ifPresent(this::checkDataMode);
        reportIfOptionSet(
                "journal_async_commit",
                "journal-async-commit",
                "The journal's commit block may reach the device before the blocks it covers. After"
                        + " a crash, only the checksum can reveal that.",
                "Remove the option.");
        reportIfOptionSet(
                "nodelalloc",
                "no-delayed-allocation",
                "Blocks are allocated with each write instead of later in larger extents, so"
                        + " growing files become fragmented.",
                "Remove the option.");
        reportIfOptionSet(
                "noauto_da_alloc",
                "no-auto-allocate-on-rename",
                "A program that replaces a file without a sync may leave an empty one after a"
                        + " crash. Plinth syncs before it renames, so it is not affected.",
                "Remove the option if other programs use this file system.");
    }

    private void reportIfOptionSet(
            String option, String findingId, String consequence, String remedy) {
        if (facts.hasOption(option)) {
            findings.info(findingId, "mount option " + option, consequence, remedy);
        }
    }

    private void checkDataMode(String mode) {
        if (mode.equals("writeback")) {
            findings.warning(
                    "data-writeback",
                    "mount option data=writeback: the journal does not wait for data",
                    "After a crash, newly allocated blocks can contain another file's old"
                            + " data. This does not affect zero-filled log segments, but it does"
                            + " affect the growing database file.",
                    "Mount with data=ordered (the default).");
        } else if (mode.equals("journal")) {
            findings.info(
                    "data-journal",
                    "mount option data=journal: all data goes through the journal",
                    "Everything is written twice, and direct I/O falls back to buffered" + " I/O.",
                    "Mount with data=ordered (the default).");
        }
    }

    private void checkFastCommit() {
        KernelVersion kernel = facts.kernel();
        String remedy =
                "Unmount and run tune2fs -O ^fast_commit on the device"
                        + (kernel.hasFastCommitBug()
                                ? ", or upgrade to kernel 5.17 (5.15.27 in that series) or newer."
                                : ".");
        switch (ext4.fastCommit()) {
            case OFF -> {}
            case ON -> {
                String fact = "ext4 fast commit is on (" + ext4.fastCommitEvidence() + ")";
                if (kernel.hasFastCommitBug()) {
                    findings.error(
                            "fast-commit-bug",
                            fact + " and kernel " + kernel + " may have the fast commit bug",
                            "After a power loss, synced pages can contain zeros or old"
                                    + " data. bbolt's issue 562 describes the resulting database"
                                    + " damage. Your distribution may have backported the fix.",
                            remedy);
                } else {
                    findings.warning(
                            "fast-commit",
                            fact,
                            "The known bug is fixed in kernel "
                                    + kernel
                                    + ", but the feature still receives correctness fixes, and no"
                                    + " tool enables it by default. A zero-filled log gains"
                                    + " nothing from it.",
                            remedy);
                }
            }
            case UNKNOWN -> {
                if (kernel.hasFastCommitBug()) {
                    findings.warning(
                            "fast-commit-unknown",
                            "cannot tell whether ext4 fast commit is on ("
                                    + ext4.fastCommitEvidence()
                                    + ") and kernel "
                                    + kernel
                                    + " may have the fast commit bug",
                            "If it is on, a power loss can destroy synced pages.",
                            "Run `plinth disk check` as root, or look for fast_commit in the"
                                    + " output of dumpe2fs -h for the device.");
                }
            }
        }
    }
}
