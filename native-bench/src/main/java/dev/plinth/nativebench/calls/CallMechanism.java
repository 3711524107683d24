package dev.plinth.nativebench.calls;

import java.io.IOException;

/**
 * One mechanism for making a system call from Java, such as JNA. {@link CallBench} measures it.
 *
 * @param operation the call, such as {@code getppid}
 * @param label the name of the mechanism in the report
 * @param remark a note about the mechanism
 * @param batch makes the calls
 */
record CallMechanism(String operation, String label, String remark, Batch batch) {
    /** Makes calls one after the other. */
    interface Batch {
        /** Makes {@code count} calls and returns the time in nanoseconds. */
        long run(int count) throws IOException;
    }
}
