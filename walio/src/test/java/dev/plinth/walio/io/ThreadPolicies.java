package dev.plinth.walio.io;

import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Tells tests which threads have idle priority, without using the code that sets it. */
public final class ThreadPolicies {
    /** The position of the policy among the fields after the name in a thread's stat file. */
    private static final int POLICY_FIELD = 38;

    private static final String SCHED_IDLE = "5";

    private ThreadPolicies() {}

    /** Whether this user's threads may leave idle priority. */
    public static boolean mayReturnFromIdle() throws InterruptedException {
        try {
            return new ProcessBuilder("chrt", "--idle", "0", "chrt", "--other", "0", "true")
                            .start()
                            .waitFor()
                    == 0;
        } catch (IOException _) {
            // chrt is not installed.
            return false;
        }
    }

    /** The names of the process's threads that have idle priority. */
    public static List<String> idleThreads(ProcessHandle process) throws IOException {
        List<String> names = new ArrayList<>();
        try (DirectoryStream<Path> threads =
                Files.newDirectoryStream(Path.of("/proc/" + process.pid() + "/task"))) {
            for (Path thread : threads) {
                String stat;
                try {
                    stat = Files.readString(thread.resolve("stat"));
                } catch (IOException _) {
                    // The thread has just ended.
                    continue;
                }
                int nameEnd = stat.lastIndexOf(')');
                if (stat.substring(nameEnd + 2).split(" ", -1)[POLICY_FIELD].equals(SCHED_IDLE)) {
                    names.add(stat.substring(stat.indexOf('(') + 1, nameEnd));
                }
            }
        }
        return names;
    }
}
