package dev.plinth.server.replication.member;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Remembers which program each other member ran at its last contact with this process. The
 * transport records that before it passes on any of the member's messages. Any thread.
 */
public final class PeerPrograms {
    /** What a member runs. */
    public enum Program {
        ETCD,

        /** Plinth up to 0.5.0, which skips the rows that only later releases read. */
        OLDER_PLINTH,

        PLINTH
    }

    private final Map<Long, Program> programs = new ConcurrentHashMap<>();
    private volatile Runnable onEtcd = () -> {};
    private volatile boolean withholdsEntries;

    /** Sets what to do at each contact with an etcd. It must not block. */
    public void onEtcd(Runnable action) {
        onEtcd = action;
    }

    public void record(long memberId, Program program) {
        programs.put(memberId, program);
        if (program == Program.ETCD) {
            onEtcd.run();
        }
    }

    /** Sets whether this member keeps its entries and its vote from members that run etcd. */
    public void withholdEntriesFromEtcd(boolean withholds) {
        withholdsEntries = withholds;
    }

    /** Whether a member must get no entries and no vote for now. */
    public boolean withholdsEntriesFrom(long memberId) {
        return withholdsEntries && of(memberId) == Program.ETCD;
    }

    /** Returns null if there has been no contact. */
    public @Nullable Program of(long memberId) {
        return programs.get(memberId);
    }
}
