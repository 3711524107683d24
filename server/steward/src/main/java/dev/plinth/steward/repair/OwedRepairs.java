package dev.plinth.steward.repair;

import dev.plinth.server.state.storage.MarkFile;
import java.io.IOException;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The peer URLs of the members that this member has to add again, because it removes them for a
 * repair. No other member may add them, since the others cannot tell such a removal from an
 * operator's. So this list must outlive the process. One thread writes.
 */
final class OwedRepairs {
    private final MarkFile file;
    private volatile List<List<String>> owed;

    OwedRepairs(MarkFile file) throws IOException {
        this.file = file;
        this.owed =
                file.isSet()
                        ? file.text().lines().map(line -> List.of(line.split(" "))).toList()
                        : List.of();
    }

    List<List<String>> all() {
        return owed;
    }

    /** Adds a member's peer URLs to the list. The change is durable on return. */
    void add(List<String> urls) throws IOException {
        store(Stream.concat(owed.stream(), Stream.of(urls)).distinct().toList());
    }

    void remove(List<String> urls) throws IOException {
        store(owed.stream().filter(each -> !each.equals(urls)).toList());
    }

    private void store(List<List<String>> next) throws IOException {
        if (next.isEmpty()) {
            file.clear();
        } else {
            file.set(
                    next.stream()
                            .map(urls -> String.join(" ", urls))
                            .collect(Collectors.joining("\n")));
        }
        owed = next;
    }
}
