package dev.plinth.keyspaces.replica;

import dev.plinth.walio.io.DiskFile;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;

/**
 * Creates streams that read or write a {@link DiskFile} from its beginning. Each takes a buffer
 * from the given arena. Closing a stream does not close the file.
 */
final class DiskStreams {
    private static final int BUFFER_BYTES = 256 << 10;

    private DiskStreams() {}

    static InputStream newInputStream(DiskFile file, Arena arena) {
        MemorySegment buffer = arena.allocate(BUFFER_BYTES);
        return new InputStream() {
            private long position;

            @Override
            public int read() throws IOException {
                byte[] one = new byte[1];
                return read(one, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(one[0]);
            }

            @Override
            public int read(byte[] bytes, int offset, int length) throws IOException {
                int read =
                        (int)
                                file.pread(
                                        buffer.asSlice(0, Math.min(length, BUFFER_BYTES)),
                                        position);
                MemorySegment.copy(buffer, ValueLayout.JAVA_BYTE, 0, bytes, offset, read);
                position += read;
                return read == 0 && length > 0 ? -1 : read;
            }
        };
    }

    static OutputStream newOutputStream(DiskFile file, Arena arena) {
        MemorySegment buffer = arena.allocate(BUFFER_BYTES);
        return new OutputStream() {
            private long position;

            @Override
            public void write(int one) throws IOException {
                write(new byte[] {(byte) one}, 0, 1);
            }

            @Override
            public void write(byte[] bytes, int offset, int length) throws IOException {
                for (int done = 0; done < length; done += BUFFER_BYTES) {
                    int part = Math.min(length - done, BUFFER_BYTES);
                    MemorySegment.copy(
                            bytes, offset + done, buffer, ValueLayout.JAVA_BYTE, 0, part);
                    file.pwrite(buffer.asSlice(0, part), position);
                    position += part;
                }
            }
        };
    }
}
