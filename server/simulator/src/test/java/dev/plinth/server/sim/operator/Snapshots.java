package dev.plinth.server.sim.operator;

import static dev.plinth.server.sim.SimulationOptions.MILLI;

import dev.plinth.raft.Message;
import dev.plinth.raft.Snapshot;
import dev.plinth.server.boot.engine.MemberCore;
import dev.plinth.server.state.snapshot.SnapshotSink;
import dev.plinth.server.state.snapshot.SnapshotSource;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Carries the database of a leader's snapshot to another member or replica. */
final class Snapshots {
    private Snapshots() {}

    /**
     * Sends the snapshot soon, and then tells the sender's raft the result.
     *
     * @param destination gives the store that admits the message; null if there is none
     */
    static void send(
            MemberProcess sender,
            MemberCore source,
            Message message,
            Supplier<@Nullable MemberCore> destination,
            MemberProcess receiver) {
        sender.after(
                10 * MILLI,
                () -> {
                    MemberCore target = destination.get();
                    AtomicBoolean isTaken = new AtomicBoolean();
                    if (target != null) {
                        ByteArrayOutputStream database = new ByteArrayOutputStream();
                        Message head = pin(source, message, database);
                        receiver.run(() -> isTaken.set(receive(target, head, database)));
                        sender.world.count("snapshot");
                    }
                    source.consensus().receiver().snapshotSent(message.to(), isTaken.get());
                });
    }

    private static Message pin(MemberCore source, Message message, OutputStream database) {
        try (SnapshotSource.PinnedSnapshot pinned = source.snapshotSource().pin(message)) {
            pinned.writeTo(Channels.newChannel(database), 0);
            return pinned.message();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static boolean receive(
            MemberCore target, Message head, ByteArrayOutputStream database) {
        Snapshot announced = Objects.requireNonNull(head.snapshot());
        try {
            SnapshotSink.IncomingDatabase incoming =
                    target.receivedSnapshots().begin(announced.metadata());
            incoming.write(ByteBuffer.wrap(database.toByteArray()));
            Message complete = head.toBuilder().snapshot(incoming.persist(announced)).build();
            return target.consensus().receiver().receive(List.of(complete), () -> {});
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
