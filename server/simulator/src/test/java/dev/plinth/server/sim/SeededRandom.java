package dev.plinth.server.sim;

import java.security.SecureRandom;
import java.util.random.RandomGenerator;

/** Repeatable random numbers, for the parts that ask for secure ones. */
public final class SeededRandom extends SecureRandom {
    private static final long serialVersionUID = 1L;

    private final transient RandomGenerator source;

    public SeededRandom(RandomGenerator source) {
        this.source = source;
    }

    @Override
    public void nextBytes(byte[] bytes) {
        source.nextBytes(bytes);
    }
}
