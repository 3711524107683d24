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
     * Returns the name of the innermost method of Plinth. If that method called a library, the name
     * of the innermost library method follows. For a stack without Plinth's code, it returns only
     * the library method. If there is none either, it returns the innermost frame.
     *
     * @param frames a stack as "package.Class.method", from the innermost frame outwards
     */
    static String of(List<String> frames) {
        String libraryMethod = "";
        for (String frame : frames) {
            if (isJdk(frame) || frame.contains("$$Lambda")) {
                continue;
            }
            if (frame.startsWith(EVENT_LOOP)) {
                break; // Plinth's frames further out have only started the thread.
            }
            // The classes of the API are protobuf's generated code.
            if (frame.startsWith("dev.plinth.") && !frame.startsWith("dev.plinth.api.")) {
                return withoutPackage(frame)
                        + (libraryMethod.isEmpty() ? "" : ", through " + libraryMethod);
            }
            if (libraryMethod.isEmpty()) {
                libraryMethod = withoutPackage(frame);
            }
        }
        if (!libraryMethod.isEmpty()) {
            return libraryMethod;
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
