package dev.plinth.nativebench.report;

import dev.plinth.nativebench.measure.WritePath;

/**
 * Chooses the CSS class of a {@link WritePath} (a method of writing durably) in the {@link
 * HtmlReport}. The methods of Plinth and etcd have their own colours, the others are grey.
 */
final class PathStyle {
    private PathStyle() {}

    static String of(WritePath path) {
        return switch (path) {
            case DIRECT_DSYNC -> "plinth";
            case FALLOCATE -> "etcd";
            case NATIVE_LOOP, NO_SYNC -> "floor"; // the lowest latencies possible here
            case DIRECT_FDATASYNC, BUFFERED_DSYNC, BUFFERED_FDATASYNC, APPEND -> "other";
        };
    }
}
