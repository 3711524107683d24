package dev.plinth.server.replication.maintenance;

import dev.plinth.mvcc.Compactor;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.consensus.ApplyLoop;
import dev.plinth.server.replication.consensus.Consensus;
import dev.plinth.server.replication.consensus.ConsensusMember;
import dev.plinth.server.state.storage.MarkFile;
import dev.plinth.server.state.storage.PageDamage;
import java.io.IOException;

/**
 * Reacts to a damaged page of the database. It saves the key index, so that the next start need not
 * read that page. It tells the operator when the member has stalled, which means that it applies no
 * more entries because they need the page. And it restarts the member if a leader's snapshot is
 * waiting to be installed. One thread.
 *
 * <p>In a cluster of one, a stalled member can still serve linearizable reads, because it has
 * applied every write that it has acknowledged. After a restart it could not be sure of that: it
 * might stall earlier, while it replays acknowledged entries. So it writes its applied index to a
 * file. The next start reads that file, and removes it before it can acknowledge any further write.
 */
public final class DamageMonitor {
    private static final String REMEDY =
            "replace this member, or restore a snapshot or a backup if it is the only one; as a last resort, stop it and delete"
                    + " member/snap/db.sums.* to accept the page as it is; see \"Damaged files\" in docs/operate/troubleshooting.md";

    private final ConsensusMember member;
    private final ApplyLoop applyLoop;
    private final PageDamage damagedPages;
    private final Compactor compactor;
    private final MarkFile stallFile;
    private final Runnable restart;
    private final Log log;
    private boolean isKeyIndexSaved;
    private boolean isStallNoted;
    private boolean isDamageLogged;
    private boolean isRestarting;

    /**
     * Reads and removes {@code stallFile}, if an earlier run has left it. Call this before the
     * member's loops start.
     *
     * @param stallFile the file that records the index at which the member has stalled
     * @param restart restarts the member
     */
    public DamageMonitor(
            Consensus consensus,
            PageDamage pages,
            Compactor compactor,
            MarkFile stallFile,
            Runnable restart,
            Log log)
            throws IOException {
        this.member = consensus.member();
        this.applyLoop = consensus.applyLoop();
        this.damagedPages = pages;
        this.compactor = compactor;
        this.stallFile = stallFile;
        this.restart = restart;
        this.log = log;
        if (stallFile.isSet()) {
            String index = stallFile.text();
            stallFile.clear();
            if (index.matches("[0-9]{1,18}")) {
                member.setLastAcknowledgedIndex(Long.parseLong(index));
            }
        }
    }

    /** Checks the damage once, and takes each step that has become due. */
    public void turn() {
        boolean hasDamage = damagedPages.pageCount() > 0;
        if (hasDamage && !isKeyIndexSaved) {
            saveKeyIndex();
        }
        isKeyIndexSaved = hasDamage;
        String damage = member.damage();
        if (!isStallNoted && member.isStalledButHasAllAckedWrites()) {
            isStallNoted = true;
            writeStallFile();
        }
        if (damage != null && !isDamageLogged) {
            log.error(
                    "this member takes no more writes, because they need a damaged page; it still serves reads",
                    "error",
                    damage,
                    "remedy",
                    REMEDY);
        }
        isDamageLogged = damage != null;
        if (applyLoop.hasSnapshotAfterStall() && !isRestarting) {
            isRestarting = true;
            restart.run();
        }
    }

    private void saveKeyIndex() {
        var _ =
                compactor
                        .saveIndexSoon()
                        .thenRun(() ->
                                log.info(
                                        "saved the index, so the next start will not read the damaged page unless it is among the newest"));
    }

    private void writeStallFile() {
        try {
            stallFile.set(Long.toString(member.appliedIndex()));
            log.info(
                    "no acknowledged write is missing, so reads remain linearizable",
                    "applied-index",
                    member.appliedIndex());
        } catch (IOException e) {
            log.warn(
                    "cannot note the stall; after a restart, only serializable reads will work",
                    "error",
                    e.getMessage());
        }
    }
}
