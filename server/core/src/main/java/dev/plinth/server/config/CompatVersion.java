package dev.plinth.server.config;

import org.jspecify.annotations.Nullable;

/**
 * The etcd version that a member is compatible with. This determines the version that it announces
 * and the encodings that it writes. A member reads the encodings of all versions.
 */
public enum CompatVersion {
    V3_5("3.5", "3.5.30"),
    V3_6("3.6", "3.6.14"),
    V3_7("3.7", "3.7.4");

    private final String majorMinor;
    private final String release;

    CompatVersion(String majorMinor, String release) {
        this.majorMinor = majorMinor;
        this.release = release;
    }

    /** The version without its patch number, such as {@code 3.7}. */
    public String majorMinor() {
        return majorMinor;
    }

    /** The full version that the member announces, such as {@code 3.7.4}. */
    public String release() {
        return release;
    }

    /** The version as a cluster version, whose patch number is 0. */
    public String clusterVersion() {
        return majorMinor + ".0";
    }

    /** The next newer version, or this one if it is the newest. */
    public CompatVersion next() {
        return this == V3_5 ? V3_6 : V3_7;
    }

    /**
     * The nearest version to a cluster version such as {@code 3.6.0}. Returns null for null, and
     * for {@code 3.0.0}, which a cluster has until it has heard from all its members.
     */
    public static @Nullable CompatVersion ofCluster(@Nullable String version) {
        if (version == null || version.startsWith("3.0.")) {
            return null;
        }
        if (version.startsWith("3.6.")) {
            return V3_6;
        }
        return version.matches("3\\.[1-5]\\..*") ? V3_5 : V3_7;
    }

    /** The highest version that {@code --compat-version} allows. */
    public static CompatVersion of(FlagValues flags) {
        for (CompatVersion version : values()) {
            if (version.majorMinor.equals(flags.text("compat-version"))) {
                return version;
            }
        }
        return V3_7;
    }
}
