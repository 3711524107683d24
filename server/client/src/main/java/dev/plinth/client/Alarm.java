package dev.plinth.client;

import dev.plinth.api.etcdserverpb.AlarmMember;

/**
 * An alarm. All members know it, and it stays active until it is disarmed.
 *
 * @param member id of the member that raised it
 */
public record Alarm(long member, Kind kind) {
    /** The cause of an alarm. */
    public enum Kind {
        /** The member's database has reached its quota: the cluster accepts no more writes. */
        NO_SPACE,
        /**
         * The member's data differs from that of the other members, so its responses cannot be
         * trusted.
         */
        CORRUPT,
        /** A kind of alarm that this client does not know. */
        OTHER
    }

    static Alarm of(AlarmMember alarm) {
        return new Alarm(
                alarm.getMemberID(),
                switch (alarm.getAlarm()) {
                    case NOSPACE -> Kind.NO_SPACE;
                    case CORRUPT -> Kind.CORRUPT;
                    case NONE, UNRECOGNIZED -> Kind.OTHER;
                });
    }
}
