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
 * <p>The only member of a cluster can, even after it has stalled, serve linearizable reads, because
 * it has acknowledged nothing beyond its state. After a restart it no longer knows that: the log
 * may have entries that it acknowledged before the page was damaged. So it notes its applied index
 * in a file, which the next start removes before it can acknowledge anything.
 */
public final class DamageMonitor {
    private static final String WAYS_OUT =
            "replace this member, or restore a snapshot or a backup if it is the only one; as a last resort, stop it and delete"
                    + " member/snap/db.sums.* to accept the page as it is; see \"Damaged files\" in docs/operate/troubleshooting.md";

    private final ConsensusMember member;
    private final ApplyLoop apply;
    private final PageDamage damagedPages;
    private final Compactor compactor;
    private final MarkFile stall;
    private final Runnable startAgain;
    private final Log log;
    private boolean isIndexSaved;
    private boolean isStallNoted;
    private boolean isDamageLogged;
    private boolean isRestarting;

    /**
     * Reads and removes the file {@code stall}, if an earlier run has left it. Call this before the
     * member's loops start.
     *
     * @param stall the file that records the index at which the member has stalled
     * @param startAgain restarts the member
     */
    public DamageMonitor(
            Consensus consensus,
            PageDamage pages,
            Compactor compactor,
            MarkFile stall,
            Runnable startAgain,
            Log log)
            throws IOException {
        this.member = consensus.member();
        this.apply = consensus.applyLoop();
        this.damagedPages = pages;
        this.compactor = compactor;
        this.stall = stall;
        this.startAgain = startAgain;
        this.log = log;
        if (stall.isSet()) {
            String index = stall.text();
            stall.clear();
            if (index.matches("[0-9]{1,18}")) {
                // Tell the member that it has acknowledged no entry after this index.
                member.completeAt(Long.parseLong(index));
            }
        }
    }

    /** Checks the damage once, and takes each step that has become due. */
    public void turn() {
        boolean hasDamage = damagedPages.pages() > 0;
        if (hasDamage && !isIndexSaved) {
            saveIndex();
        }
        isIndexSaved = hasDamage;
        String damage = member.damage();
        // "Complete" means that the stalled member still has every acknowledged write.
        if (!isStallNoted && member.isStalledComplete()) {
            isStallNoted = true;
            noteStall();
        }
        if (damage != null && !isDamageLogged) {
            log.error(
                    "this member takes no more writes, because they need a damaged page; it still serves reads",
                    "error",
                    damage,
                    "remedy",
                    WAYS_OUT);
        }
        isDamageLogged = damage != null;
        if (apply.isSnapshotWaiting() && !isRestarting) {
            isRestarting = true;
            startAgain.run();
        }
    }

    private void saveIndex() {
        var _ =
                compactor
                        .saveIndexSoon()
                        .thenRun(() ->
                                log.info(
                                        "saved the index, so the next start will not read the damaged page unless it is among the newest"));
    }

    private void noteStall() {
        try {
            stall.set(Long.toString(member.appliedIndex()));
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
