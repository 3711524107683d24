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
    private final MarkFile file;
    private final Log log;
    private @Nullable CompatVersion lastRecorded;

    public FormerVersion(Disk disk, DataDir dir, Log log) {
        this.file = new MarkFile(disk, dir.member(), "downgraded-from");
        this.log = log;
    }

    /**
     * Returns the recorded cluster version, to which the member should return. A downgrade goes
     * down by only one minor version, so the record must be {@code dataVersion} or the next minor
     * version. Otherwise, this deletes the record and returns null.
     *
     * @param dataVersion the version of the member's data; null deletes the record
     */
    public @Nullable String readOrClear(@Nullable CompatVersion dataVersion) throws StartException {
        try {
            if (dataVersion != null && file.isSet()) {
                String former = file.text();
                // The two versions are equal if the database is older than the downgrade, which the
                // member then applies again from its log.
                if (former.equals(dataVersion.next().majorMinor())
                        || former.equals(dataVersion.majorMinor())) {
                    return former + ".0";
                }
            }
            file.clear();
            return null;
        } catch (IOException e) {
            throw new StartException("cannot access member directory: " + e.getMessage(), e);
        }
    }

    /** Writes the file if a downgrade has begun. Only the apply loop may call this. */
    public void recordIfDowngrading(MemberVersion version) {
        CompatVersion former = version.versionIfDowngrading();
        if (former == null || former == lastRecorded) {
            return;
        }
        lastRecorded = former;
        try {
            file.set(former.majorMinor());
        } catch (IOException e) {
            log.warn(
                    "failed to record the version before the downgrade",
                    "error",
                    String.valueOf(e.getMessage()),
                    "remedy",
                    "to undo the downgrade later, run: plinth ctl upgrade " + former.majorMinor());
        }
    }
}
