package dev.plinth.server.state.apply;

import static java.nio.charset.StandardCharsets.US_ASCII;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.plinth.api.etcdserverpb.AlarmMember;
import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The cluster's alarms: which member ran out of space, and which one is corrupt.
 *
 * <p>The apply loop changes them within an entry; any thread may read them. They are stored in
 * bucket {@code alarm}, with the encoded {@code AlarmMember} as the key and an empty value.
 *
 * <p>This class also records whether the autopilot, Plinth's automatic maintenance, is paused. The
 * log entry for a pause deactivates an alarm of a type that does not exist, so etcd and earlier
 * releases apply it without any effect. The pause is stored in bucket {@code cluster}, so no list
 * of alarms shows it. A restore deletes it. The {@link QuotaSwitch} is read together with the
 * alarms.
 */
public final class AlarmStore {
    private static final byte[] NO_VALUE = {};

    /**
     * The alarm type that pauses the autopilot. The request's member ID then holds the start of the
     * pause, in seconds since 1970.
     */
    private static final int PAUSE = 0x504c01;

    /** The alarm type that ends the pause. */
    private static final int RESUME = 0x504c02;

    private static final byte[] PAUSE_KEY = "plinthAutopilotPausedSince".getBytes(US_ASCII);

    /** A member's own alarm is no longer than this, because it names no user. */
    private static final int ALARM_ENTRY_BYTES_MAX = 40;

    private final QuotaSwitch quotaSwitch = new QuotaSwitch();
    private Backend backend;
    private volatile boolean hasWrongKeys;
    private volatile ActiveAlarms active = new ActiveAlarms();
    private volatile @Nullable Instant pausedSince;

    public AlarmStore(Backend backend) {
        this.backend = backend;
        recover(backend);
    }

    /**
     * Switches to the alarms of another database, after a snapshot from the leader.
     *
     * @throws IllegalStateException if an alarm cannot be decoded
     */
    public void recover(Backend from) {
        ActiveAlarms found = new ActiveAlarms();
        from.forEach(SchemaBucket.ALARM, (key, _) -> found.add(decode(key)));
        byte[] pause = from.get(SchemaBucket.CLUSTER, PAUSE_KEY);
        pausedSince = pause == null ? null : Instant.parse(new String(pause, US_ASCII));
        quotaSwitch.recover(from);
        backend = from;
        active = found;
    }

    private static AlarmMember decode(byte[] key) {
        try {
            return AlarmMember.parseFrom(key);
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalStateException("bucket alarm holds a key that is no alarm", e);
        }
    }

    /** The key of a pause in bucket {@code cluster}. */
    public static byte[] pauseKey() {
        return PAUSE_KEY.clone();
    }

    /** The request that pauses the autopilots of all members. */
    public static AlarmRequest autopilotPauseRequest(Instant now) {
        return autopilotResumeRequest().toBuilder()
                .setAlarmValue(PAUSE)
                .setMemberID(now.getEpochSecond())
                .build();
    }

    /** The request that ends a pause. */
    public static AlarmRequest autopilotResumeRequest() {
        return AlarmRequest.newBuilder()
                .setAction(AlarmRequest.AlarmAction.DEACTIVATE)
                .setAlarmValue(RESUME)
                .build();
    }

    /** Whether a proposed entry raises the alarm NOSPACE for this member. */
    public static boolean raisesNoSpace(Entry entry, long memberId) {
        if (entry.type() != EntryType.NORMAL || entry.dataLength() > ALARM_ENTRY_BYTES_MAX) {
            return false;
        }
        try {
            AlarmRequest request =
                    InternalRaftRequest.parser()
                            .parseFrom(entry.dataArray(), entry.dataOffset(), entry.dataLength())
                            .getAlarm();
            return request.getAction() == AlarmRequest.AlarmAction.ACTIVATE
                    && request.getAlarm() == AlarmType.NOSPACE
                    && request.getMemberID() == memberId;
        } catch (InvalidProtocolBufferException _) {
            // A request of the V2 API has another form.
            return false;
        }
    }

    /**
     * Notes that this learner has found its keys to differ from the voters'. That only fails its
     * own health checks, until it restarts, because the alarm CORRUPT would stop the voters.
     */
    public void markOwnKeysWrong() {
        hasWrongKeys = true;
    }

    /** Whether {@link #markOwnKeysWrong} was called. */
    public boolean hasWrongKeys() {
        return hasWrongKeys;
    }

    /** When the pause of the autopilot began; null if it is not paused. */
    public @Nullable Instant autopilotPausedSince() {
        return pausedSince;
    }

    public QuotaSwitch quotaSwitch() {
        return quotaSwitch;
    }

    public List<AlarmMember> active() {
        return active.list();
    }

    /**
     * The active alarms of a type; all of them for {@link AlarmType#NONE}.
     *
     * @param type number of an {@link AlarmType}; like in etcd, it may also be an undefined number
     */
    List<AlarmMember> active(int type) {
        return type == AlarmType.NONE_VALUE
                ? active()
                : active().stream().filter(alarm -> alarm.getAlarmValue() == type).toList();
    }

    public boolean isActive(AlarmType type) {
        return active.contains(type);
    }

    public boolean isActive(AlarmType type, long memberId) {
        return active.contains(type, memberId);
    }

    /**
     * Whether a CORRUPT alarm applies to this member. An alarm with the member ID 0 applies to all,
     * because the corrupt member is unknown.
     */
    public boolean mayBeCorrupt(long memberId) {
        return isActive(AlarmType.CORRUPT, memberId) || isActive(AlarmType.CORRUPT, 0);
    }

    /** Activates an alarm. Does nothing if it is already active. */
    AlarmMember activate(long memberId, int type) {
        AlarmMember alarm = alarm(memberId, type);
        if (active.add(alarm)) {
            backend.put(SchemaBucket.ALARM, alarm.toByteArray(), NO_VALUE);
        }
        return alarm;
    }

    /**
     * Deactivates an alarm. Returns null if it was not active. The types {@link #PAUSE} and {@link
     * #RESUME} pause and resume the autopilot.
     */
    @Nullable AlarmMember deactivate(long memberId, int type) {
        if (type == PAUSE && pausedSince == null) {
            Instant since =
                    Instant.ofEpochSecond(Math.clamp(memberId, 0, Instant.MAX.getEpochSecond()));
            backend.put(SchemaBucket.CLUSTER, PAUSE_KEY, since.toString().getBytes(US_ASCII));
            pausedSince = since;
        } else if (type == RESUME && pausedSince != null) {
            backend.delete(SchemaBucket.CLUSTER, PAUSE_KEY);
            pausedSince = null;
        }
        AlarmMember alarm = alarm(memberId, type);
        if (!active.remove(alarm)) {
            return null;
        }
        backend.delete(SchemaBucket.ALARM, alarm.toByteArray());
        return alarm;
    }

    private static AlarmMember alarm(long memberId, int type) {
        return AlarmMember.newBuilder().setMemberID(memberId).setAlarmValue(type).build();
    }
}
