import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * Moves packages below {@code dev.plinth.shaded}: in the names of files, and in everything that a
 * class file says about them, including the strings that are meant for reflection.
 *
 * <p>A class file has all its names in the constant pool, so the rest is copied without being
 * parsed. That takes a fraction of the time that Maven's shade plugin needs.
 */
final class Relocation {
    /** Netty finds its native libraries only if the whole old name follows the prefix. */
    static final String PREFIX = "dev/plinth/shaded/";

    static final String SERVICES = "META-INF/services/";

    private static final String OWN = "dev/plinth/";

    /** What tests are compiled against. The client's engine is not part of it. */
    private static final Pattern API =
            Pattern.compile("dev/plinth/(shaded/|testing/|client/(?!engine/))");

    /** Other strings that start with our packages are the names of loggers, which users know. */
    private static final Pattern OWN_CLASS = Pattern.compile("[a-z0-9/]+/[A-Z]");

    private static final int POOL_START = 10;

    private final String[] folders;
    private final String[] packages;

    /** Most constants occur in many classes. */
    private final Map<String, String> known = new HashMap<>();

    /** Moves Plinth's internal packages, and these folders, such as {@code io/netty/}. */
    Relocation(List<String> libraries) {
        folders = libraries.toArray(new String[libraries.size() + 1]);
        folders[libraries.size()] = OWN;
        packages = new String[folders.length];
        for (int i = 0; i < folders.length; i++) {
            packages[i] = folders[i].replace('/', '.');
        }
    }

    /** Relocates the name of a class, file or property, or all types in a descriptor. */
    String text(String text) {
        int start = text.startsWith("/") ? 1 : text.startsWith(SERVICES) ? SERVICES.length() : 0;
        String moved = text;
        if (isMovedPath(text, start)) {
            moved = text.substring(0, start) + PREFIX + text.substring(start);
        } else if (isMovedName(text, start)) {
            moved = text.substring(0, start) + PREFIX.replace('/', '.') + text.substring(start);
        } else if (text.indexOf(';') > 0) {
            moved = descriptor(text);
        }
        return moved.length() == text.length() || isBinary(text) ? text : moved;
    }

    private String descriptor(String text) {
        StringBuilder moved = new StringBuilder();
        int copied = 0;
        for (int at = text.indexOf('L') + 1; at > 0; at = text.indexOf('L', at) + 1) {
            if (isMovedPath(text, at)) {
                moved.append(text, copied, at).append(PREFIX);
                copied = at;
            }
        }
        return copied == 0 ? text : moved.append(text, copied, text.length()).toString();
    }

    private boolean isMovedPath(String text, int at) {
        return startsWithOne(text, at, folders)
                && !(text.startsWith(OWN, at)
                        && API.matcher(text).region(at, text.length()).lookingAt());
    }

    private boolean isMovedName(String text, int at) {
        if (!startsWithOne(text, at, packages)) {
            return false;
        }
        String path = text.substring(at).replace('.', '/');
        return isMovedPath(path, 0)
                && (!path.startsWith(OWN) || OWN_CLASS.matcher(path).lookingAt());
    }

    private static boolean startsWithOne(String text, int at, String[] starts) {
        for (String start : starts) {
            if (text.startsWith(start, at)) {
                return true;
            }
        }
        return false;
    }

    /**
     * Generated protobuf code keeps encoded messages in strings, which must keep their lengths. The
     * characters 1 and 2 are no sign of that: they mark the arguments of a string concatenation.
     */
    private static boolean isBinary(String text) {
        for (int i = 0; i < text.length(); i++) {
            if (text.charAt(i) > 2 && text.charAt(i) < ' ') {
                return true;
            }
        }
        return false;
    }

    /** Relocates a class file. The tags are those of the JVM specification, section 4.4. */
    byte[] classFile(byte[] bytes) {
        ByteBuffer in = ByteBuffer.wrap(bytes);
        ByteArrayOutputStream out = new ByteArrayOutputStream(bytes.length * 5 / 4);
        int constants = in.getChar(POOL_START - 2);
        int at = POOL_START;
        int copied = 0;
        for (int index = 1; index < constants; index++) {
            int tag = bytes[at++];
            switch (tag) {
                case 1 -> {
                    int length = in.getChar(at);
                    // All that changes is ASCII, and this character set keeps the other bytes.
                    String text = new String(bytes, at + 2, length, StandardCharsets.ISO_8859_1);
                    String moved = known.computeIfAbsent(text, this::text);
                    if (moved.length() != length) {
                        out.write(bytes, copied, at - copied);
                        out.write(moved.length() >> 8);
                        out.write(moved.length());
                        out.writeBytes(moved.getBytes(StandardCharsets.ISO_8859_1));
                        copied = at + 2 + length;
                    }
                    at += 2 + length;
                }
                case 7, 8, 16, 19, 20 -> at += 2;
                case 15 -> at += 3;
                case 3, 4, 9, 10, 11, 12, 17, 18 -> at += 4;
                case 5, 6 -> {
                    at += 8;
                    index++;
                }
                default -> throw new IllegalArgumentException("unknown tag of a constant: " + tag);
            }
        }
        out.write(bytes, copied, bytes.length - copied);
        return out.toByteArray();
    }
}
