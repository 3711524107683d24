package dev.plinth.raft;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What the application must do now. Immutable, so other threads may do the work.
 *
 * <p>In synchronous mode, follow this order. Store the snapshot, the entries and the hard state
 * (durably if {@link #mustSync}). Send the messages. Apply the committed entries. Call {@link
 * RawNode#advance}. A leader may send before it stores, because its own acknowledgement is not
 * among the messages.
 *
 * <p>With asynchronous storage writes, send the messages immediately. Those addressed to {@link
 * RawNode#LOCAL_APPEND_THREAD} and {@link RawNode#LOCAL_APPLY_THREAD} contain what to store and
 * apply. Each of those includes the responses to deliver when its work is done. Do not call {@code
 * advance}.
 *
 * @param softState null if unchanged
 * @param hardState null if unchanged
 * @param readStates confirmed reads
 * @param entries entries to store; they replace everything stored from the first one's index on
 * @param snapshot snapshot to store before the entries; null if there is none
 * @param committedEntries entries to apply, in order
 * @param messages messages to send; see above for when
 * @param mustSync whether the data must reach stable storage
 */
public record Ready(
        @Nullable SoftState softState,
        @Nullable HardState hardState,
        List<ReadState> readStates,
        List<Entry> entries,
        @Nullable Snapshot snapshot,
        List<Entry> committedEntries,
        List<Message> messages,
        boolean mustSync) {}
