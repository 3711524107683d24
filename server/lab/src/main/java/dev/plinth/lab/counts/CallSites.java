package dev.plinth.lab.counts;

import java.util.List;

/**
 * Finds in a stack trace the method that is responsible for a copy or an allocated object. {@code
 * bench counts --sites} lists its counts by these names.
 */
final class CallSites {
    private static final String EVENT_LOOP = "io.netty.util.internal.ThreadExecutorMap";

    private CallSites() {}

    /**
     * Returns the name of the innermost method of Plinth, followed by that of the library's method
     * that did the work for it, if any. For a stack without Plinth's code, it names the library's
     * method, or else the innermost frame.
     *
     * @param frames a stack as "package.Class.method", from the innermost frame outwards
     */
    static String of(List<String> frames) {
        String library = "";
        for (String frame : frames) {
            if (isJdk(frame) || frame.contains("$$Lambda")) {
                continue;
            }
            if (frame.startsWith(EVENT_LOOP)) {
                break; // Plinth's frames further out have only started the thread.
            }
            // The classes of the API are protobuf's generated code.
            if (frame.startsWith("dev.plinth.") && !frame.startsWith("dev.plinth.api.")) {
                return withoutPackage(frame) + (library.isEmpty() ? "" : ", through " + library);
            }
            if (library.isEmpty()) {
                library = withoutPackage(frame);
            }
        }
        if (!library.isEmpty()) {
            return library;
        }
        return frames.isEmpty() ? "the JVM" : withoutPackage(frames.getFirst());
    }

    private static boolean isJdk(String frame) {
        return frame.startsWith("java.") || frame.startsWith("jdk.") || frame.startsWith("sun.");
    }

    private static String withoutPackage(String frame) {
        return frame.substring(frame.lastIndexOf('.', frame.lastIndexOf('.') - 1) + 1);
    }
}
