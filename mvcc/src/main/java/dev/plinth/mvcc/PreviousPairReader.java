package dev.plinth.mvcc;

import dev.plinth.mvcc.codec.EventEncoder;
import dev.plinth.mvcc.error.MvccException;
import dev.plinth.mvcc.watch.PreviousPairs;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Reads the pair that a key had just before a change, each in a view of its own. Any thread. */
final class PreviousPairReader implements PreviousPairs {
    private final Supplier<ReadView> views;

    PreviousPairReader(Supplier<ReadView> views) {
        this.views = views;
    }

    @Override
    public byte[] withPrevious(byte[] event, byte[] key, long modRevision) {
        return Objects.requireNonNull(withPrevious(event, key, modRevision, Integer.MAX_VALUE));
    }

    @Override
    public int sizeWithPrevious(byte[] event, byte[] key, long modRevision) {
        try (ReadView view = views.get()) {
            RangeResult found = view.range(before(key, modRevision));
            int added = found.size() == 0 ? 0 : EventEncoder.previousSize(found.encodedSize(0));
            found.recheck(); // throws if a page that we have read is damaged
            return event.length + added;
        } catch (MvccException compacted) {
            return event.length;
        }
    }

    @Override
    public byte @Nullable [] withPrevious(
            byte[] event, byte[] key, long modRevision, int addedBytesMax) {
        try (ReadView view = views.get()) {
            RangeResult found = view.range(before(key, modRevision));
            if (found.size() == 0) {
                return event;
            }
            if (EventEncoder.previousSize(found.encodedSize(0)) > addedBytesMax) {
                return null;
            }
            byte[] eventWithPrevious =
                    EventEncoder.withPrevious(
                            event, found.memory(0), found.encodedOffset(0), found.encodedSize(0));
            found.recheck();
            return eventWithPrevious;
        } catch (MvccException compacted) {
            return event;
        }
    }

    private static RangeQuery before(byte[] key, long modRevision) {
        return RangeQuery.of(key, /* end= */ null, /* limit= */ 0, modRevision - 1);
    }
}
