package dev.plinth.server.kubernetes;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import java.util.SplittableRandom;

/**
 * The objects of one kind. A value follows from its key and version, so any reader can check it.
 */
record Resource(int number, int objects) {
    private static final int VALUE_BYTES_MIN = 2 << 10;
    private static final int VALUE_BYTES_MAX = 14 << 10;

    ByteString prefix() {
        return ByteString.copyFromUtf8("/registry/kind%03d/".formatted(number));
    }

    ByteString prefixEnd() {
        return ByteString.copyFromUtf8("/registry/kind%03d0".formatted(number));
    }

    ByteString key(int object) {
        return prefix().concat(ByteString.copyFromUtf8("%06d".formatted(object)));
    }

    int objectOf(ByteString key) {
        return Integer.parseInt(key.substring(prefix().size()).toStringUtf8());
    }

    ByteString value(int object, long version) {
        var random = new SplittableRandom(((long) number << 48) + ((long) object << 24) + version);
        byte[] value = new byte[random.nextInt(VALUE_BYTES_MIN, VALUE_BYTES_MAX)];
        random.nextBytes(value);
        return UnsafeByteOperations.unsafeWrap(value);
    }
}
