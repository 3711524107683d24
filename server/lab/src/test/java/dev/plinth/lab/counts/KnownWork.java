package dev.plinth.lab.counts;

import com.google.protobuf.ByteString;
import com.google.protobuf.TextFormat;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.function.IntSupplier;

/** A program whose copies and objects are known. Each byte of input makes it take a step. */
final class KnownWork {
    /** Enough for the methods to be compiled on the way. */
    static final int ROUNDS = 5000;

    static final int VALUE_BYTES = 1000;

    private static final Object[] KEPT = new Object[5];

    private KnownWork() {}

    public static void main(String[] words) throws IOException {
        byte[] value = new byte[VALUE_BYTES];
        Arrays.fill(value, CopyCounter.MARK);
        byte[] page = new byte[4 * VALUE_BYTES];
        ByteBuffer direct = ByteBuffer.allocateDirect(VALUE_BYTES);
        MemorySegment segment = Arena.global().allocate(VALUE_BYTES);
        ByteBuf netty = Unpooled.directBuffer(VALUE_BYTES);
        for (int i = 0; i < ROUNDS; i++) {
            inTwoPieces(value, page);
            withOtherBytes(page);
            threeArrays(value);
            threeNative(value, direct, segment);
            libraries(value, netty);
            unmarked(page);
        }
        allocate(0);
        awaitStep();
        // Loads and initializes classes, which must not count.
        KEPT[0] = TextFormat.printer();
        for (int i = 0; i < ROUNDS; i++) {
            allocate(i);
        }
        awaitStep();
    }

    private static void awaitStep() throws IOException {
        System.out.write('.');
        System.out.flush();
        var _ = System.in.read();
    }

    private static void inTwoPieces(byte[] value, byte[] page) {
        System.arraycopy(value, 0, page, 7, 333);
        System.arraycopy(value, 333, page, 340, VALUE_BYTES - 333);
    }

    private static void withOtherBytes(byte[] page) {
        KEPT[0] = Arrays.copyOf(page, 2 * VALUE_BYTES);
    }

    private static void threeArrays(byte[] value) {
        KEPT[0] = value.clone();
        KEPT[1] = Arrays.copyOf(value, VALUE_BYTES);
        KEPT[2] = Arrays.copyOfRange(value, 0, VALUE_BYTES + 1);
    }

    private static void threeNative(byte[] value, ByteBuffer direct, MemorySegment segment) {
        direct.put(0, value);
        segment.copyFrom(MemorySegment.ofBuffer(direct));
        direct.get(0, value);
    }

    private static void libraries(byte[] value, ByteBuf netty) {
        KEPT[0] = ByteString.copyFrom(value);
        netty.setBytes(0, value);
    }

    private static void unmarked(byte[] page) {
        System.arraycopy(page, 2 * VALUE_BYTES, page, 3 * VALUE_BYTES, VALUE_BYTES);
    }

    private static void allocate(int number) {
        KEPT[0] = new Object();
        KEPT[1] = new long[3];
        KEPT[2] = KEPT.clone();
        KEPT[3] = (IntSupplier) () -> number;
        KEPT[4] = (IntSupplier) () -> 0;
    }
}
