package dev.plinth.lab.torture.faults;

import dev.plinth.client.Bytes;
import dev.plinth.client.Delete;
import dev.plinth.client.EtcdException;
import dev.plinth.client.Put;
import dev.plinth.client.Reason;
import dev.plinth.lab.torture.cluster.AutomationSettings;
import dev.plinth.lab.torture.cluster.TortureMember;
import dev.plinth.lab.torture.history.StoreCheck;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.BooleanSupplier;

/**
 * The fault {@code flood} of a torture round: a client that writes until the database has reached
 * its quota, and later deletes what it wrote.
 */
public final class Flood {
    public static final int VALUE_BYTES = 256 << 10;

    private static final String PREFIX = StoreCheck.UNRECORDED_PREFIX + "flood/";

    /** Enough puts to write 1.25 times the quota. */
    private static final int PUTS_MAX = 5 * AutomationSettings.QUOTA_BYTES / VALUE_BYTES / 4;

    private static final long RETRY_MILLIS = 200;

    private Flood() {}

    /**
     * Writes through a member until it refuses for lack of space, the time is up, or {@link
     * #PUTS_MAX} puts were tried.
     */
    static void fill(TortureMember member, BooleanSupplier hasTime) throws InterruptedException {
        byte[] value = new byte[VALUE_BYTES];
        new SplittableRandom(0).nextBytes(value);
        for (int i = 0; i < PUTS_MAX && hasTime.getAsBoolean(); i++) {
            try {
                var _ = member.client().kv().put(Put.of(Bytes.of(PREFIX + i), Bytes.copyOf(value)));
            } catch (EtcdException e) {
                if (e.reason() == Reason.NO_SPACE) {
                    return;
                }
                Thread.sleep(RETRY_MILLIS);
            }
        }
    }

    /**
     * Deletes the keys that {@link #fill} has written. Retries until that succeeds, since other
     * faults may be in the way.
     */
    static void deleteKeys(List<TortureMember> members) throws InterruptedException {
        for (int i = 0; ; i++) {
            try {
                var _ =
                        members.get(i % members.size())
                                .client()
                                .kv()
                                .delete(Delete.prefix(Bytes.of(PREFIX)));
                return;
            } catch (EtcdException _) {
                Thread.sleep(RETRY_MILLIS);
            }
        }
    }
}
