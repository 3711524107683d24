package dev.plinth.server.clients.json;

import com.google.protobuf.UnsafeByteOperations;
import io.netty.buffer.ByteBuf;
import java.util.BitSet;
import java.util.Locale;
import java.util.function.Consumer;

/**
 * Splits a body into its JSON documents as the bytes arrive, and rejects invalid JSON.
 *
 * <p>This is a pushdown automaton on bytes: one state, and a stack with an entry for each open
 * bracket, limited in depth. It keeps the current document in memory, so a document's size is
 * limited too. The splitter's owner must call {@link #discard} in the end. Not thread-safe.
 */
public final class JsonSplitter {
    /** A document up to this size needs no memory besides that of the splitter. */
    public static final int SMALL_BYTES = 4 << 10;

    private static final int DEPTH_MAX = 1000;

    /**
     * Says what the next byte may be. A member is a key with its value in an object, and an element
     * is a value in an array.
     */
    private enum State {
        VALUE,
        FIRST_ELEMENT,
        FIRST_KEY,
        KEY,
        COLON,
        AFTER_ELEMENT,
        AFTER_MEMBER,
        STRING,
        ESCAPE,
        HEX,
        NUMBER,
        LITERAL
    }

    private final int documentBytesMax;

    private final Consumer<byte[]> onDocument;
    private final DocumentBuffer document = new DocumentBuffer();

    /**
     * The stack of open brackets: the bit at each depth is set for an object, and clear for an
     * array.
     */
    private final BitSet inObject = new BitSet();

    private int depth;

    private State state = State.VALUE;
    private boolean stringIsKey;
    private int hexDigitsLeft;
    private String literal = "";
    private int literalAt;

    private boolean hasCompletedDocument;

    /** Whether a complete document is passed on only at {@link #end}; see {@link #feedFirst}. */
    private boolean keepsUntilEnd;

    /** Whether a complete document is waiting for {@link #end}. */
    private boolean hasKeptDocument;

    public JsonSplitter(int documentBytesMax, Consumer<byte[]> onDocument) {

        this.documentBytesMax = documentBytesMax;
        this.onDocument = onDocument;
    }

    /** Adds bytes of the body, and passes on each document that they complete. */
    public void feed(ByteBuf bytes) throws JsonSyntaxException {
        feed(bytes, /* onlyFirst= */ false);
    }

    /**
     * Adds bytes up to the end of the first document. Whatever follows is ignored. The document
     * stays here until {@link #end}, because its request may still have to wait.
     */
    public void feedFirst(ByteBuf bytes) throws JsonSyntaxException {
        keepsUntilEnd = true;
        feed(bytes, /* onlyFirst= */ true);
    }

    /** Whether any document has arrived as a whole. */
    public boolean hasCompletedDocument() {
        return hasCompletedDocument;
    }

    /** Call this at the end of the body, which must not be in the middle of a document. */
    public void end() throws JsonSyntaxException {
        if (hasKeptDocument || (state == State.NUMBER && depth == 0)) {
            emitDocument();
        }
        if (depth > 0 || document.size() > 0) {
            throw new JsonSyntaxException("unexpected EOF");
        }
    }

    /** The size of the document that is not complete yet. */
    public int pendingBytes() {
        return document.size();
    }

    /** Forgets the current document, and frees its memory. */
    public void discard() {
        document.clear();
        state = State.VALUE;
        depth = 0;

        hasKeptDocument = false;
    }

    private void feed(ByteBuf bytes, boolean onlyFirst) throws JsonSyntaxException {
        byte[] part = new byte[Math.min(bytes.readableBytes(), SMALL_BYTES)];
        while (bytes.isReadable()) {
            int end = Math.min(bytes.readableBytes(), part.length);
            bytes.readBytes(part, 0, end);
            for (int at = 0; at < end; at += feedSome(part, at, end)) {
                if (onlyFirst && hasCompletedDocument) {
                    return;
                }
            }
        }
    }

    /**
     * Consumes a run of ordinary bytes within a string, or else a single byte. Returns how many
     * bytes it has consumed.
     */
    private int feedSome(byte[] part, int from, int end) throws JsonSyntaxException {
        // Outside a string the room is 0, so the scan finds no run.
        int room = state == State.STRING ? documentBytesMax - document.size() : 0;
        int at = JsonStringScanner.indexOfSpecial(part, from, from + Math.min(end - from, room));
        if (at == from) {
            feed(part[from]);
            return 1;
        }
        document.add(part, from, at);
        return at - from;
    }

    private void feed(byte b) throws JsonSyntaxException {
        // Only the byte after a number shows that it has ended.
        if (state == State.NUMBER && !isNumberByte(b)) {
            afterValue();
        }
        if (depth == 0 && state == State.VALUE && isBlank(b)) {
            return;
        }
        if (document.size() >= documentBytesMax) {
            throw JsonSyntaxException.tooLarge(
                    "document larger than " + documentBytesMax + " bytes");
        }
        document.add(b);
        step((char) (b & 0xff));
    }

    private void step(char c) throws JsonSyntaxException {
        switch (state) {
            case STRING -> inString(c);
            case ESCAPE -> inEscape(c);
            case HEX -> inHex(c);
            case LITERAL -> inLiteral(c);
            case NUMBER -> {} // Whoever parses the document also checks its numbers.
            default -> {
                if (!isBlank((byte) c)) {
                    betweenTokens(c);
                }
            }
        }
    }

    private void betweenTokens(char c) throws JsonSyntaxException {
        switch (state) {
            case VALUE -> beginValue(c);
            case FIRST_ELEMENT -> {
                if (c == ']') {
                    pop();
                } else {
                    beginValue(c);
                }
            }
            case FIRST_KEY -> {
                if (c == '}') {
                    pop();
                } else {
                    beginKey(c);
                }
            }
            case KEY -> beginKey(c);
            case COLON -> expect(c, ':', State.VALUE, "after object key");
            case AFTER_MEMBER -> {
                if (c == '}') {
                    pop();
                } else {
                    expect(c, ',', State.KEY, "after object key:value pair");
                }
            }
            case AFTER_ELEMENT -> {
                if (c == ']') {
                    pop();
                } else {
                    expect(c, ',', State.VALUE, "after array element");
                }
            }
            default -> throw new IllegalStateException(state.name());
        }
    }

    private void expect(char c, char wanted, State next, String where) throws JsonSyntaxException {
        if (c != wanted) {
            throw invalid(c, where);
        }
        state = next;
    }

    private void beginKey(char c) throws JsonSyntaxException {
        expect(c, '"', State.STRING, "looking for beginning of object key string");
        stringIsKey = true;
    }

    private void beginValue(char c) throws JsonSyntaxException {

        switch (c) {
            case '{' -> push(/* isObject= */ true, State.FIRST_KEY);
            case '[' -> push(/* isObject= */ false, State.FIRST_ELEMENT);
            case '"' -> {
                state = State.STRING;
                stringIsKey = false;
            }
            case 't' -> beginLiteral("true");
            case 'f' -> beginLiteral("false");
            case 'n' -> beginLiteral("null");
            case '-', '0', '1', '2', '3', '4', '5', '6', '7', '8', '9' -> state = State.NUMBER;
            default -> throw invalid(c, "looking for beginning of value");
        }
    }

    private void beginLiteral(String word) {
        literal = word;
        literalAt = 1;
        state = State.LITERAL;
    }

    private void inLiteral(char c) throws JsonSyntaxException {
        if (c != literal.charAt(literalAt)) {
            throw invalid(
                    c,
                    "in literal "
                            + literal
                            + " (expecting "
                            + quoted(literal.charAt(literalAt))
                            + ")");
        }
        literalAt++;
        if (literalAt == literal.length()) {
            afterValue();
        }
    }

    private void inString(char c) throws JsonSyntaxException {
        if (c == '"') {
            if (stringIsKey) {
                state = State.COLON;
            } else {
                afterValue();
            }
        } else if (c == '\\') {
            state = State.ESCAPE;
        } else if (c < 0x20) {
            throw invalid(c, "in string literal");
        }
    }

    private void inEscape(char c) throws JsonSyntaxException {
        if (c == 'u') {
            hexDigitsLeft = 4;
            state = State.HEX;
        } else if ("\"\\/bfnrt".indexOf(c) >= 0) {
            state = State.STRING;
        } else {
            throw invalid(c, "in string escape code");
        }
    }

    private void inHex(char c) throws JsonSyntaxException {
        if (Character.digit(c, 16) < 0) {
            throw invalid(c, "in \\u hexadecimal character escape");
        }
        hexDigitsLeft--;
        if (hexDigitsLeft == 0) {
            state = State.STRING;
        }
    }

    private void push(boolean isObject, State next) throws JsonSyntaxException {
        if (depth == DEPTH_MAX) {
            throw new JsonSyntaxException("exceeded max depth");
        }
        inObject.set(depth, isObject);
        depth++;
        state = next;
    }

    private void pop() throws JsonSyntaxException {
        depth--;
        afterValue();
    }

    private void afterValue() throws JsonSyntaxException {
        if (depth == 0) {
            complete();
        } else {
            state = inObject.get(depth - 1) ? State.AFTER_MEMBER : State.AFTER_ELEMENT;
        }
    }

    private void complete() throws JsonSyntaxException {
        hasCompletedDocument = true;
        // A document that is only a number cannot wait for end(). The byte after the number is fed
        // next, and would be appended to the kept document.
        hasKeptDocument = keepsUntilEnd && state != State.NUMBER;
        if (!hasKeptDocument) {
            emitDocument();
        }
    }

    private void emitDocument() throws JsonSyntaxException {
        byte[] text = document.take();
        discard();
        if (!UnsafeByteOperations.unsafeWrap(text).isValidUtf8()) {
            throw new JsonSyntaxException("invalid UTF-8");
        }
        onDocument.accept(text);
    }

    private static boolean isBlank(byte b) {
        return b == ' ' || b == '\t' || b == '\r' || b == '\n';
    }

    static boolean isNumberByte(byte b) {
        return (b >= '0' && b <= '9') || b == '-' || b == '+' || b == '.' || b == 'e' || b == 'E';
    }

    private static JsonSyntaxException invalid(char c, String where) {
        return new JsonSyntaxException("invalid character " + quoted(c) + " " + where);
    }

    private static String quoted(char c) {
        return switch (c) {
            case '\'' -> "'\\''";
            case '\n' -> "'\\n'";
            case '\t' -> "'\\t'";
            case '\r' -> "'\\r'";
            default ->
                    c < 0x20 || c > 0x7e
                            ? String.format(Locale.ROOT, "'\\x%02x'", (int) c)
                            : "'" + c + "'";
        };
    }
}
