package dev.plinth.walio;

import dev.plinth.walio.frame.Crc32cChain;
import dev.plinth.walio.frame.Frame;
import dev.plinth.walio.frame.FrameBuffer;
import dev.plinth.walio.snap.HostileSnapshot;
import java.io.ByteArrayOutputStream;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Entry point of the coverage-guided fuzzer for logs and snapshot files. The first byte of the
 * input selects what the rest is:
 *
 * <ul>
 *   <li>0: a segment, byte for byte;
 *   <li>1: a script of records, raw bytes between them, and segment changes. We frame the records
 *       with a valid crc chain, because random bytes would never get past the crc check;
 *   <li>2: a snapshot file, byte for byte;
 *   <li>3: the message inside a snapshot file, to which we add a valid crc.
 * </ul>
 */
public final class LogFuzzer {
    private static final int MODES = 4;
    private static final int RAW_BYTES = 6;
    private static final int CUT = 7;

    private LogFuzzer() {}

    /** The fuzzer calls this with each input. Any exception is a finding. */
    public static void fuzzerTestOneInput(byte[] input) {
        if (input.length == 0) {
            return;
        }
        byte[] rest = Arrays.copyOfRange(input, 1, input.length);
        switch (Byte.toUnsignedInt(input[0]) % MODES) {
            case 0 -> HostileLog.exercise(List.of(new HostileLog.Segment(0, 0, rest)));
            case 1 -> HostileLog.exercise(new Script(rest).segments());
            case 2 -> HostileSnapshot.exercise(rest);
            default -> HostileSnapshot.exerciseMessage(rest);
        }
    }

    /**
     * A list of steps. Each has one byte for its kind, one for its length, and the content. Kinds 1
     * to 5 are record types. Kind 0 is a record whose type is the first byte of the content.
     */
    private static final class Script {
        private final ByteBuffer steps;
        private final FrameBuffer frame = new FrameBuffer(new Crc32cChain(), 2 * FrameBuffer.BLOCK);
        private final List<HostileLog.Segment> segments = new ArrayList<>();
        private final ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        private long sequence;
        private long firstIndex;

        Script(byte[] steps) {
            this.steps = ByteBuffer.wrap(steps);
        }

        List<HostileLog.Segment> segments() {
            while (steps.remaining() >= 2) {
                int kind = steps.get() & 7;
                int length = Math.min(Byte.toUnsignedInt(steps.get()), steps.remaining());
                byte[] content = new byte[length];
                steps.get(content);
                take(kind, content);
            }
            endSegment();
            return segments;
        }

        private void take(int kind, byte[] content) {
            switch (kind) {
                case RAW_BYTES -> {
                    bytes.writeBytes(content);
                    bytes.writeBytes(new byte[Frame.paddingFor(content.length)]);
                }
                case CUT -> {
                    endSegment();
                    firstIndex = content.length > 0 ? Byte.toUnsignedInt(content[0]) : 0;
                    sequence += content.length > 1 ? content[1] : 1;
                    frame.putCrcRecord();
                    endFrame();
                }
                case Frame.TYPE_CRC -> {
                    frame.putCrcRecord();
                    endFrame();
                }
                default -> {
                    int type = kind == 0 && content.length > 0 ? content[0] & 0x7F : kind;
                    frame.put(type, content, 0, content.length);
                    endFrame();
                }
            }
        }

        private void endFrame() {
            bytes.writeBytes(
                    frame.content().asSlice(0, frame.usedBytes()).toArray(ValueLayout.JAVA_BYTE));
            frame.clear();
        }

        private void endSegment() {
            segments.add(new HostileLog.Segment(sequence, firstIndex, bytes.toByteArray()));
            bytes.reset();
        }
    }
}
