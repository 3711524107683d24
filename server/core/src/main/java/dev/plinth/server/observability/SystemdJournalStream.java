package dev.plinth.server.observability;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.OutputStream;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Prefixes each log line with its syslog priority, such as {@code <4>} for a warning. systemd's
 * journal reads this prefix from a service's output. So {@code journalctl -p warning} finds
 * warnings, as with etcd. Each write must be one whole line.
 */
public final class SystemdJournalStream extends OutputStream {
    /** Finds the level at the start of a JSON line, or after the time of a console line. */
    private static final Pattern LEVEL = Pattern.compile("(?:\\{\"level\":\"|\\S+\t)([a-z]+)");

    private final OutputStream target;

    public SystemdJournalStream(OutputStream target) {
        this.target = target;
    }

    @Override
    public void write(int one) throws IOException {
        target.write(one);
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
        String line = new String(bytes, offset, length, UTF_8);
        Matcher level = LEVEL.matcher(line);
        int priority =
                switch (level.lookingAt() ? level.group(1) : "info") {
                    case "debug" -> 7;
                    case "info" -> 6;
                    case "warn" -> 4;
                    case "error" -> 3;
                    default -> 2;
                };
        target.write(("<" + priority + ">" + line).getBytes(UTF_8));
    }
}
