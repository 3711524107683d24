package dev.plinth.server.state.apply;

import com.google.protobuf.ByteString;
import java.util.Comparator;
import java.util.Set;
import java.util.TreeSet;

/** The keys that a transaction branch puts, and the intervals that it deletes. Not thread-safe. */
final class WrittenKeys {
    private TreeSet<ByteString> puts;
    private KeyIntervals deletes;

    WrittenKeys(Comparator<ByteString> order) {
        this.puts = new TreeSet<>(order);
        this.deletes = new KeyIntervals(order);
    }

    /** Adds a delete of [begin, end). */
    void delete(ByteString begin, ByteString end) {
        deletes.add(begin, end);
    }

    /** Adds a put. Returns false if the branch already writes the key. */
    boolean put(ByteString key) {
        return puts.add(key) && !deletes.contains(key);
    }

    /**
     * Whether the other branch puts a key that this one puts or deletes. The other branch's deletes
     * are not checked, because a nested transaction may delete a key that an earlier nested
     * transaction has put.
     */
    boolean clashesWithPutsOf(WrittenKeys other) {
        return haveCommonKey(puts, other.puts) || deletes.containsAnyOf(other.puts);
    }

    private static boolean haveCommonKey(Set<ByteString> a, Set<ByteString> b) {
        return a.size() < b.size()
                ? a.stream().anyMatch(b::contains)
                : b.stream().anyMatch(a::contains);
    }

    /**
     * Combines two sets. Do not use the arguments afterwards: their larger parts become the result.
     */
    static WrittenKeys union(WrittenKeys a, WrittenKeys b) {
        boolean aHasFewerPuts = a.puts.size() < b.puts.size();
        TreeSet<ByteString> large = aHasFewerPuts ? b.puts : a.puts;
        large.addAll(aHasFewerPuts ? a.puts : b.puts);
        a.puts = large;
        a.deletes = KeyIntervals.union(a.deletes, b.deletes);
        return a;
    }
}
