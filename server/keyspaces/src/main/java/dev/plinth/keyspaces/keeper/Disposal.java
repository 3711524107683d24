package dev.plinth.keyspaces.keeper;

import dev.plinth.keyspaces.catalog.Change;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.state.storage.DamageException;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;

/** The only code that deletes a keyspace's files. Its replica is closed. */
final class Disposal {
    /** The wall clock may be set while a keyspace waits for its time. */
    private static final long WAIT_MILLIS_MAX = TimeUnit.MINUTES.toMillis(10);

    private enum Files {
        UNSEEN,
        GONE,
        REPORTED
    }

    private final long clusterId;
    private final Desk desk;
    private final Chores chores;
    private Files files = Files.UNSEEN;
    private boolean isInspected;

    /** A time that the clocks of most voters have reached; 0 for none. */
    private long reachedMillis;

    Disposal(long clusterId, Desk desk, Chores chores) {
        this.clusterId = clusterId;
        this.desk = desk;
        this.chores = chores;
    }

    /** The keyspace is alive, so it may get files again. */
    void reset() {
        files = Files.UNSEEN;
        isInspected = false;
        desk.kept().setLacksFiles(clusterId, false);
    }

    /**
     * The log decides between an expiry and an undelete, so files go only after the expiry is
     * applied. A member that has missed the undelete would accept its own proposal, so it first
     * gives the others time to tell it.
     */
    void tendDeleted(Keyspace keyspace) {
        long leftMillis = keyspace.keepUntilMillis() - desk.clock().wallMillis();
        if (leftMillis > 0 && !isInspected) {
            inspect(keyspace);
        } else if (leftMillis > 0) {
            chores.report(null);
            var _ =
                    chores.isOver(
                            chores.now()
                                    + TimeUnit.MILLISECONDS.toNanos(
                                            Math.min(leftMillis, WAIT_MILLIS_MAX)));
        } else if (!desk.comparisons().isSettled()) {
            var _ = chores.isOver(chores.now() + Comparisons.SETTLE_NANOS);
        } else if (!keyspace.isExpired()) {
            expire(keyspace.keepUntilMillis());
        } else if (files != Files.GONE) {
            chores.work(
                    "delete its files",
                    this::delete,
                    () -> {
                        files = Files.GONE;
                        desk.kept().setLacksFiles(clusterId, false);
                        chores.report(null);
                    });
        } else if (holdsRecord(keyspace)
                && !desk.store().catalog().access().needsRecordOf(keyspace)) {
            // A record stays while one member holds it, and so also on members of release 0.4.0.
            chores.propose(new Change.Release(clusterId, desk.memberId()));
        }
    }

    /** An undelete must know whether this member could run its replica again. */
    private void inspect(Keyspace keyspace) {
        isInspected = true;
        chores.work(
                () -> couldRun(keyspace),
                couldRun -> desk.kept().setLacksFiles(clusterId, !couldRun),
                failure ->
                        desk.kept().setLacksFiles(clusterId, failure instanceof DamageException));
    }

    /** An earlier replica never runs again, and a later one has no vote before it has the seat. */
    private boolean couldRun(Keyspace keyspace) throws StartException {
        long seat = keyspace.seats().getOrDefault(desk.memberId(), desk.memberId());
        if (!desk.replicas().storedId(keyspace).equals(OptionalLong.of(seat))) {
            return false;
        }
        desk.replicas().checkFiles(keyspace, seat);
        return true;
    }

    private boolean holdsRecord(Keyspace keyspace) {
        return keyspace.seats().containsKey(desk.memberId())
                || keyspace.seats().keySet().stream()
                        .noneMatch(desk.main().members().members()::containsKey);
    }

    /** One clock that is far ahead must not cost all members their files. */
    private void expire(long keepUntilMillis) {
        if (reachedMillis == keepUntilMillis) {
            chores.propose(new Change.Expire(clusterId, keepUntilMillis));
            return;
        }
        chores.survey(survey -> {
            if (survey.isTimeReached(keepUntilMillis, desk.main())) {
                reachedMillis = keepUntilMillis;
            } else {
                chores.pause();
            }
        });
    }

    /** Returns whether there is still something to do or to report. */
    boolean tendUnknown() {
        if (files == Files.UNSEEN && desk.comparisons().isCurrent()) {
            chores.work(
                    this::deleteIfNeverRun,
                    found -> {
                        files = found;
                        chores.report(
                                found == Files.GONE
                                        ? null
                                        : "the cluster does not list the keyspace that has files with this"
                                                + " cluster ID in DATA-DIR/keyspaces; they are left alone");
                    },
                    failure -> chores.failed("clear up after a failed creation", failure));
        }
        return files != Files.GONE;
    }

    private Files deleteIfNeverRun() throws Exception {
        if (desk.host().notes().all().contains(clusterId)) {
            delete();
        }
        return desk.replicas().stored().contains(clusterId) ? Files.REPORTED : Files.GONE;
    }

    private void delete() throws Exception {
        desk.replicas().delete(clusterId);
        desk.host().notes().remove(clusterId);
    }
}
