package dev.plinth.nativebench.calls;

import java.io.IOException;

/**
 * One method of making a system call from Java, such as through JNA, which {@link CallBench}
 * measures.
 *
 * @param operation the call, such as {@code getppid}
 * @param label the name of the method in the report
 * @param remark note about the method
 * @param batch makes the calls
 */
record CallWay(String operation, String label, String remark, Batch batch) {
    /** Makes calls one after the other. */
    interface Batch {
        /** Makes {@code count} calls and returns the time in nanoseconds. */
        long run(int count) throws IOException;
    }
}
