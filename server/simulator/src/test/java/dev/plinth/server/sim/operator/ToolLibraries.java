package dev.plinth.server.sim.operator;

import dev.plinth.server.backup.archive.Libraries;
import dev.plinth.server.backup.archive.S3Location;
import dev.plinth.server.backup.archive.Target;
import dev.plinth.server.testing.SimulatedLibraries;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.util.function.Function;

/** What the tools find in place of the backup's libraries. Their buckets are in memory. */
public final class ToolLibraries implements Libraries {
    /** Gives the buckets by name. The tools create this class themselves, without arguments. */
    static final ScopedValue<Function<String, Target>> BUCKETS = ScopedValue.newInstance();

    private final Libraries simulated = new SimulatedLibraries();

    @Override
    public int compressedBytesMax(int length) {
        return simulated.compressedBytesMax(length);
    }

    @Override
    public int compress(byte[] plain, int length, byte[] out, int at) {
        return simulated.compress(plain, length, out, at);
    }

    @Override
    public byte[] decompress(byte[] frame, int length) throws IOException {
        return simulated.decompress(frame, length);
    }

    @Override
    public Cipher cipher(byte[] key) throws GeneralSecurityException {
        return simulated.cipher(key);
    }

    @Override
    public Target s3(S3Location location) {
        return BUCKETS.get().apply(location.bucket());
    }
}
