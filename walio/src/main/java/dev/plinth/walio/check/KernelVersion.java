package dev.plinth.walio.check;

import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A Linux version, parsed from a release such as {@code 5.15.0-91-generic}.
 *
 * <p>Distributions backport fixes without changing these numbers. So a number can only show that a
 * kernel <em>may</em> have a bug.
 *
 * @param release the kernel's own text
 */
public record KernelVersion(int major, int minor, int patch, String release)
        implements Comparable<KernelVersion> {
    private static final Pattern FORM =
            Pattern.compile("(\\d{1,4})\\.(\\d{1,4})(?:\\.(\\d{1,5}))?.*");

    /**
     * Returns version 0.0.0 for a release in an unexpected format. It compares as older than every
     * other.
     */
    private static KernelVersion unknown(String release) {
        return new KernelVersion(0, 0, 0, release);
    }

    /** Parses a release. An unexpected format becomes version 0.0.0. */
    public static KernelVersion parse(String release) {
        String text = release.strip();
        Matcher matcher = FORM.matcher(text);
        if (!matcher.matches()) {
            return unknown(text);
        }
        String patch = matcher.group(3);
        return new KernelVersion(
                Integer.parseInt(matcher.group(1)),
                Integer.parseInt(matcher.group(2)),
                patch == null ? 0 : Integer.parseInt(patch),
                text);
    }

    /** Whether this is the given version or a newer one. */
    public boolean isAtLeast(int otherMajor, int otherMinor, int otherPatch) {
        return compareTo(new KernelVersion(otherMajor, otherMinor, otherPatch, "")) >= 0;
    }

    /** Whether the version could be parsed. */
    public boolean isKnown() {
        return major > 0;
    }

    /** Whether this kernel's ext4 supports fast commits. */
    public boolean hasFastCommit() {
        return isAtLeast(5, 10, 0);
    }

    /**
     * Whether ext4 fast commit may lose synced pages on this kernel. Version 5.17 has both fixes
     * ("may miss tracking unwritten range during ftruncate", "may not fallback for ineligible
     * commit"). Of the long-term kernels, only 5.15.27 is documented to have both. bbolt's issue
     * 562 describes the damage.
     */
    public boolean hasFastCommitBug() {
        if (!hasFastCommit() || isAtLeast(5, 17, 0)) {
            return false;
        }
        boolean fixedLongTerm = major == 5 && minor == 15 && patch >= 27;
        return !fixedLongTerm;
    }

    @Override
    public int compareTo(KernelVersion other) {
        int byMajor = Integer.compare(major, other.major);
        if (byMajor != 0) {
            return byMajor;
        }
        int byMinor = Integer.compare(minor, other.minor);
        return byMinor != 0 ? byMinor : Integer.compare(patch, other.patch);
    }

    @Override
    public String toString() {
        return release;
    }
}
