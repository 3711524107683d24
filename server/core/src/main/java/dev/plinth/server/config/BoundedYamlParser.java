package dev.plinth.server.config;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import org.snakeyaml.engine.v2.common.Anchor;
import org.snakeyaml.engine.v2.events.AliasEvent;
import org.snakeyaml.engine.v2.events.CollectionEndEvent;
import org.snakeyaml.engine.v2.events.CollectionStartEvent;
import org.snakeyaml.engine.v2.events.Event;
import org.snakeyaml.engine.v2.events.ScalarEvent;
import org.snakeyaml.engine.v2.exceptions.YamlEngineException;
import org.snakeyaml.engine.v2.parser.Parser;

/**
 * Passes on the events of a YAML parser, but throws once the document would be too deep or too
 * large with its aliases written out. So whoever walks the document may recurse, and follow
 * aliases.
 */
final class BoundedYamlParser implements Parser {
    private static final int DEPTH_MAX = 100;

    /** Twice the largest file, in characters. Each value, list and map counts as one more. */
    private static final int EXPANDED_SIZE_MAX = 2 << 20;

    /** A value, list or map: its size with aliases written out, and its levels of nesting. */
    private static final class Extent {
        long size;
        int height;
    }

    /** A list or map that has not ended yet. */
    private record Open(Extent extent, long sizeBefore) {}

    private final Parser parser;
    private final Deque<Open> open = new ArrayDeque<>();
    private final Map<Anchor, Extent> anchored = new HashMap<>();
    private long size;

    BoundedYamlParser(Parser parser) {
        this.parser = parser;
    }

    @Override
    public boolean checkEvent(Event.ID choice) {
        return parser.checkEvent(choice);
    }

    @Override
    public Event peekEvent() {
        return parser.peekEvent();
    }

    @Override
    public boolean hasNext() {
        return parser.hasNext();
    }

    @Override
    public Event next() {
        Event event = parser.next();
        switch (event) {
            case CollectionStartEvent start -> {
                open.push(new Open(newExtent(start.getAnchor()), size));
                add(/* addedSize= */ 1, /* height= */ 0, event);
            }
            case CollectionEndEvent _ -> {
                Open ended = open.pop();
                ended.extent().size = size - ended.sizeBefore();
                add(/* addedSize= */ 0, ++ended.extent().height, event);
            }
            case ScalarEvent scalar -> {
                Extent extent = newExtent(scalar.getAnchor());
                extent.size = 1L + scalar.getValue().length();
                add(extent.size, /* height= */ 0, event);
            }
            case AliasEvent alias -> {
                // The library refuses an unknown alias. Nobody follows one into its own parent.
                Extent target = anchored.getOrDefault(alias.getAlias(), new Extent());
                add(1 + target.size, target.height, event);
            }
            default -> {}
        }
        return event;
    }

    private Extent newExtent(Optional<Anchor> anchor) {
        Extent extent = new Extent();
        anchor.ifPresent(name -> anchored.put(name, extent));
        return extent;
    }

    private void add(long addedSize, int height, Event event) {
        size += addedSize;
        if (size > EXPANDED_SIZE_MAX) {
            throw refusal(event, "document contains excessive aliasing");
        }
        if (open.size() + height > DEPTH_MAX) {
            throw refusal(event, "exceeded max depth of " + DEPTH_MAX);
        }
        Open parent = open.peek();
        if (parent != null) {
            parent.extent().height = Math.max(parent.extent().height, height);
        }
    }

    private static YamlEngineException refusal(Event event, String reason) {
        return new YamlEngineException(
                event.getStartMark().map(mark -> "line " + (mark.getLine() + 1) + ": ").orElse("")
                        + reason);
    }
}
