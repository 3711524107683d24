package dev.plinth.server.rpc;

import dev.plinth.server.http2.RequestHead;
import io.netty.util.AsciiString;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The headers of a call, without its timeout and without pseudo-headers such as {@code :path}.
 * Immutable. A client mostly sends the same ones with each call, and these calls share one object.
 */
public final class Headers {
    /** The heap of a name or a value, apart from its content. */
    private static final int OBJECT_BYTES = 48;

    public static final Headers NONE = new Headers(new AsciiString[0]);

    /** The name of the first header, its value, the name of the second, and so on. */
    private final AsciiString[] namesAndValues;

    private final int estimatedBytes;

    private Headers(AsciiString[] namesAndValues) {
        this.namesAndValues = namesAndValues;
        int bytes = 0;
        for (AsciiString text : namesAndValues) {
            bytes += OBJECT_BYTES + text.length();
        }
        this.estimatedBytes = bytes;
    }

    /** Creates headers from a list of alternating names and values. Names must be in lower case. */
    public static Headers of(List<String> namesAndValues) {
        return new Headers(
                namesAndValues.stream().map(AsciiString::of).toArray(AsciiString[]::new));
    }

    /**
     * Copies the headers of a request.
     *
     * @throws IllegalArgumentException if a binary header is not in base64
     */
    static Headers of(RequestHead head) {
        List<AsciiString> namesAndValues = new ArrayList<>(2 * head.headerCount());
        for (int i = 0; i < head.headerCount(); i++) {
            if (isKept(head.name(i))) {
                CallHeaders.checkBinary(head.name(i), head.value(i));
                namesAndValues.add(head.name(i));
                namesAndValues.add(head.value(i));
            }
        }
        return new Headers(namesAndValues.toArray(new AsciiString[0]));
    }

    private static boolean isKept(AsciiString name) {
        return !name.isEmpty()
                && name.byteAt(0) != ':'
                && !(name.length() == CallHeaders.TIMEOUT.length()
                        && name.equals(CallHeaders.TIMEOUT));
    }

    /**
     * Whether a request has exactly these headers in this order, apart from its pseudo-headers and
     * its timeout.
     */
    boolean matches(RequestHead head) {
        int at = 0;
        for (int i = 0; i < head.headerCount(); i++) {
            AsciiString name = head.name(i);
            if (isKept(name)) {
                if (at == namesAndValues.length
                        || !namesAndValues[at].equals(name)
                        || !namesAndValues[at + 1].equals(head.value(i))) {
                    return false;
                }
                at += 2;
            }
        }
        return at == namesAndValues.length;
    }

    /** The last value with this name, with one character for each byte; null if there is none. */
    public @Nullable String get(String name) {
        for (int at = namesAndValues.length - 2; at >= 0; at -= 2) {
            if (namesAndValues[at].length() == name.length()
                    && namesAndValues[at].toString().equals(name)) {
                return namesAndValues[at + 1].toString();
            }
        }
        return null;
    }

    /**
     * Returns only the headers with these names, to pass them on to a call that is made on the same
     * client's behalf.
     */
    public Headers only(List<String> names) {
        List<String> kept = new ArrayList<>();
        for (String name : names) {
            String value = get(name);
            if (value != null) {
                Collections.addAll(kept, name, value);
            }
        }
        return of(kept);
    }

    /** Estimates the memory that the headers take. */
    public int estimatedBytes() {
        return estimatedBytes;
    }
}
