package dev.plinth.client.recipes;

import dev.plinth.client.Bytes;
import dev.plinth.client.Cmp;
import dev.plinth.client.EtcdException;
import dev.plinth.client.KeyRange;
import dev.plinth.client.KeyValue;
import dev.plinth.client.Range;
import dev.plinth.client.SortOrder;
import dev.plinth.client.SortTarget;
import java.util.Optional;

/**
 * A leader election between sessions. One session leads at a time; the others wait in order of
 * arrival.
 */
public final class Election {
    private final Session session;
    private final Bytes name;

    Election(Session session, Bytes name) {
        this.session = session;
        this.name = name;
    }

    /**
     * Waits until this session leads. If the session already leads or waits, it keeps its place and
     * only changes its value. The session then has several {@link Leadership} objects, and closing
     * any of them resigns.
     *
     * @param value the value that others see for this leader
     * @throws SessionLostException if the session is lost while it waits
     * @throws EtcdException if the cluster cannot be reached or the thread is interrupted
     */
    public Leadership campaign(Bytes value) {
        return new Leadership(
                AcquireAttempt.acquire(session, name, value, /* deadlineNanos= */ null)
                        .orElseThrow()
                        .asLeadership());
    }

    /** Returns the leader's key and value, if there is a leader. */
    public Optional<KeyValue> leader() {
        Range oldest =
                Range.prefix(name.concat("/"))
                        .sortBy(SortTarget.CREATE_REVISION, SortOrder.ASCENDING)
                        .limit(1);
        return session.client().kv().range(oldest).first();
    }

    /** Returns a cursor that delivers the current leader and each later one. */
    public LeaderCursor observe() {
        return new LeaderCursor(
                session.client().watches().listAndWatch(KeyRange.prefix(name.concat("/"))));
    }

    /** The leadership of this session. It lasts until it is closed or the session is lost. */
    @SuppressWarnings("ClassCanBeStatic") // Adding static would change the released API.
    public final class Leadership implements AutoCloseable {
        private final AcquireAttempt attempt;

        private Leadership(AcquireAttempt attempt) {
            this.attempt = attempt;
        }

        /**
         * Changes the value that others see for this leader.
         *
         * @throws IllegalStateException if this session no longer leads
         */
        public void proclaim(Bytes value) {
            attempt.proclaim(value);
        }

        /**
         * Whether the session has not resigned and is still alive, as far as this program knows.
         */
        public boolean isHeld() {
            return attempt.isHeld();
        }

        /** A number that increases with every new leader. */
        public long fencingToken() {
            return attempt.place().createRevision();
        }

        /** A transaction condition that holds only while this session leads. */
        public Cmp stillLeads() {
            return attempt.stillInQueue();
        }

        /** Resigns, even if the thread is interrupted. */
        @Override
        public void close() {
            attempt.release();
        }
    }
}
