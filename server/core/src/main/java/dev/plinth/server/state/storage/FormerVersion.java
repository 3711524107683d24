package dev.plinth.server.state.storage;

import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.cluster.MemberVersion;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Remembers the version that a member ran as when its cluster was downgraded.
 *
 * <p>In etcd's procedure, an operator undoes a downgrade by starting the newer program again.
 * Without this record, the member could not distinguish that restart from a migration from etcd to
 * Plinth, and would keep the cluster on the lower version even after {@code downgrade cancel}.
 */
public final class FormerVersion {
    private final MarkFile mark;
    private final Log log;
    private @Nullable CompatVersion seen;

    public FormerVersion(Disk disk, DataDir dir, Log log) {
        this.mark = new MarkFile(disk, dir.member(), "downgraded-from");
        this.log = log;
    }

    /**
     * Returns the recorded cluster version, to which the member should return. If it is neither
     * {@code stored} nor the next minor version above, this deletes the record and returns null:
     * one downgrade only goes down by one minor version.
     *
     * @param stored the version of the member's data; null deletes the record
     */
    public @Nullable String restore(@Nullable CompatVersion stored) throws StartException {
        try {
            if (stored != null && mark.isSet()) {
                String former = mark.text();
                // The two versions are equal if the database is older than the downgrade, which the
                // member then applies again from its log.
                if (former.equals(stored.next().minor()) || former.equals(stored.minor())) {
                    return former + ".0";
                }
            }
            mark.clear();
            return null;
        } catch (IOException e) {
            throw new StartException("cannot access member directory: " + e.getMessage(), e);
        }
    }

    /** Writes the file if a downgrade has begun. Only the apply loop may call this. */
    public void follow(MemberVersion version) {
        CompatVersion former = version.beforeDowngrade();
        if (former == null || former == seen) {
            return;
        }
        seen = former;
        try {
            mark.set(former.minor());
        } catch (IOException e) {
            log.warn(
                    "failed to record the version before the downgrade",
                    "error",
                    String.valueOf(e.getMessage()),
                    "remedy",
                    "to undo the downgrade later, run: plinth ctl upgrade " + former.minor());
        }
    }
}
