package dev.plinth.server.state.cluster;

import java.util.regex.Pattern;

/**
 * Recognizes and compares versions in the format {@code major.minor.patch}, and derives cluster
 * versions from them.
 */
public final class Versions {
    private static final Pattern RELEASE =
            Pattern.compile("\\d{1,9}\\.\\d{1,9}\\.\\d{1,9}([-+].*)?");

    private Versions() {}

    /**
     * Compares major, minor and patch numbers.
     *
     * @throws IllegalArgumentException if a version does not consist of three numbers
     */
    public static int compare(String left, String right) {
        int[] leftParts = parts(left);
        int[] rightParts = parts(right);
        for (int i = 0; i < leftParts.length; i++) {
            int order = Integer.compare(leftParts[i], rightParts[i]);
            if (order != 0) {
                return order;
            }
        }
        return 0;
    }

    /**
     * Whether the text is {@code major.minor.patch}, possibly with a suffix such as {@code -rc.1}.
     */
    public static boolean isRelease(String text) {
        return RELEASE.matcher(text).matches();
    }

    /** The cluster version for a release: {@code major.minor.0}. */
    public static String toClusterVersion(String release) {
        return majorMinor(release) + ".0";
    }

    /** {@code major.minor} of a version. */
    public static String majorMinor(String version) {
        return version.substring(0, version.indexOf('.', version.indexOf('.') + 1));
    }

    /**
     * Whether the first version is the minor version directly before the second, whatever their
     * patch numbers.
     */
    public static boolean isOneMinorBelow(String lower, String upper) {
        int[] lowerParts = parts(lower);
        int[] upperParts = parts(upper);
        return lowerParts[0] == upperParts[0] && lowerParts[1] == upperParts[1] - 1;
    }

    private static int[] parts(String version) {
        String[] texts = version.split("\\.", -1);
        if (texts.length != 3) {
            throw new IllegalArgumentException("no version: \"" + version + "\"");
        }
        int[] parts = new int[3];
        for (int i = 0; i < 3; i++) {
            parts[i] = Integer.parseInt(texts[i]);
        }
        return parts;
    }
}
