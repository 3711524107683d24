package dev.plinth.pagestore;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.options.Durability;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.SideFile;
import dev.plinth.walio.io.sim.PowerLossException;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A copy brings its checksums and the caller's records along, and works without them too. */
class TransferCopyTest {
    private static final Path FOLDER = Path.of("/data");
    private static final Path FILE = FOLDER.resolve("db");
    private static final byte[] NAME = "accounts".getBytes(UTF_8);
    private static final byte[] VALUE = ("balance=100" + ".".repeat(9000)).getBytes(UTF_8);
    private static final byte[] RECORD = "derived".repeat(1000).getBytes(UTF_8);
    private static final Options OPTIONS =
            Options.etcd().withDurability(Durability.AT_CHECKPOINT).withInitialMapBytes(128 << 10);

    private byte[] copy = {};
    private int pagesBytes;

    private static Database open(SimulatedDisk disk) {
        return Database.openWithChecksums(disk, FILE, OPTIONS);
    }

    private static SimulatedDisk diskWith(byte[] database) throws IOException {
        SimulatedDisk disk = new SimulatedDisk();
        disk.makeDurableDirectory(FOLDER);
        disk.putDurableFile(FILE, database);
        disk.putDurableFile(FOLDER.resolve("db.sums.0"), VALUE);
        return disk;
    }

    private static Database sender() throws IOException {
        Database database = open(diskWith(new byte[0]));
        try (SideFile records = database.sideFile("notes", 1)) {
            records.startOver();
            records.append(RECORD, RECORD.length);
            long mark = records.seal();
            database.update(write -> {
                write.createBucketIfMissing(NAME).put(NAME, VALUE);
                write.setMark(mark);
            });
        }
        database.checkpoint();
        return database;
    }

    private static byte[] bytes(TransferCopy pinned, int offset) throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        pinned.writeTo(Channels.newChannel(out), offset);
        return out.toByteArray();
    }

    @BeforeEach
    void copyWhileTheSenderGoesOn() throws IOException {
        try (Database database = sender();
                TransferCopy pinned = database.beginTransfer("notes")) {
            database.update(write -> write.createBucketIfMissing(NAME).put(NAME, NAME));
            database.checkpoint();
            database.sideFile("notes", 1).removeUnused();
            copy = bytes(pinned, 0);
            pagesBytes = (int) pinned.transaction().sizeBytes();
        }
    }

    private static void assertHasValue(Database database) {
        try (ReadTransaction read = database.beginRead()) {
            ByteView found = new ByteView();
            assertThat(requireNonNull(read.bucket(NAME)).get(NAME, found)).isTrue();
            assertThat(found.toByteArray()).isEqualTo(VALUE);
        }
    }

    @Test
    void receiverDerivesNothingEvenAfterAPowerCutAtAnyCall() throws IOException {
        boolean isDone = false;
        for (int call = 1; !isDone; call++) {
            SimulatedDisk disk = diskWith(copy);
            disk.faults().losePowerAtCall(call);
            try (Database database = open(disk)) {
                database.update(
                        write -> write.createBucketIfMissing(NAME).put(new byte[1], RECORD));
                database.checkpoint();
                disk.faults().forgetPlans();
                isDone = true;
            } catch (PowerLossException | DatabaseException.Failed _) {
                assertThat(call).isLessThan(100);
            }
            for (int seed = 0; seed < 5; seed++) {
                try (Database database = open(disk.crash(seed));
                        SideFile records = database.sideFile("notes", 1)) {
                    assertThat(database.pageFile().savedSums().isLoaded()).isTrue();
                    assertThat(records.read(records.open(database.mark(), false)[0]))
                            .isEqualTo(RECORD);
                    assertHasValue(database);
                }
            }
        }
    }

    @Test
    void valueThatChangedOnTheWayIsNotServed() throws IOException {
        copy[new String(copy, StandardCharsets.ISO_8859_1).indexOf("=100") + 1] = '9';
        try (Database database = open(diskWith(copy))) {
            assertThatThrownBy(() -> assertHasValue(database))
                    .hasMessageContaining("checksum mismatch");
        }
    }

    @Test
    void damagedOrShortTrailerRaisesNoAlarm() throws IOException {
        assertThat(copy.length).isGreaterThan(pagesBytes);
        for (int page = pagesBytes; page < copy.length; page += 4096) {
            for (int at = page; at < page + 32; at += 3) {
                byte[] changed = copy.clone();
                changed[at] ^= (byte) 0xC1;
                for (byte[] received : List.of(changed, Arrays.copyOf(copy, at))) {
                    try (Database database = open(diskWith(received))) {
                        assertHasValue(database);
                    }
                }
            }
        }
    }

    @Test
    void copyContinuesAtAnyOffset() throws IOException {
        try (Database database = sender();
                TransferCopy pinned = database.beginTransfer("notes")) {
            byte[] whole = bytes(pinned, 0);
            assertThat(pinned.sizeBytes()).isEqualTo(whole.length);
            for (int offset = 1024; offset <= whole.length; offset += 1024) {
                assertThat(bytes(pinned, offset))
                        .isEqualTo(Arrays.copyOfRange(whole, offset, whole.length));
            }
        }
    }
}
