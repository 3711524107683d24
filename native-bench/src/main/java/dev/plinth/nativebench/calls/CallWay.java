package dev.plinth.nativebench.calls;

import java.io.IOException;

/**
 * A method to make a system call.
 *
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
