package dev.plinth.lab.conditions;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Asks a Java process with {@code jcmd} how much of its heap's old generation is in use. {@code
 * bench footprint} prints that.
 */
public final class OldGeneration {
    private static final Pattern USED =
            Pattern.compile("(?:tenured|ParOldGen).*?used (\\d+)K", Pattern.CASE_INSENSITIVE);

    private OldGeneration() {}

    /**
     * Returns the bytes in use, including garbage that has not been collected yet. Returns NaN
     * unless {@code jcmd} exists and the process is a JVM with the Serial or Parallel collector.
     */
    public static double usedBytes(long pid) throws IOException, InterruptedException {
        Path tool = Path.of(System.getProperty("java.home"), "bin", "jcmd");
        if (!Files.isExecutable(tool)) {
            return Double.NaN;
        }
        Process process =
                new ProcessBuilder(tool.toString(), Long.toString(pid), "GC.heap_info")
                        .redirectErrorStream(true)
                        .start();
        String text = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        process.waitFor();
        Matcher used = USED.matcher(text);
        return used.find() ? Long.parseLong(used.group(1)) * 1024.0 : Double.NaN;
    }
}
