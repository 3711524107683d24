package dev.plinth.client;

import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.api.etcdserverpb.WatchCreateRequest.FilterType;

/**
 * The keys and options of a watch. Immutable: each setter returns a new specification. By default,
 * a watch delivers all changes from now on.
 */
public final class WatchSpec {
    private final KeyRange keys;

    /** The request without its keys. */
    private final WatchCreateRequest settings;

    private WatchSpec(KeyRange keys, WatchCreateRequest settings) {
        this.keys = keys;
        this.settings = settings;
    }

    /** Watches a range of keys. */
    public static WatchSpec of(KeyRange keys) {
        // With fragments, the server may split changes that are too large for one message.
        return new WatchSpec(keys, WatchCreateRequest.newBuilder().setFragment(true).build());
    }

    /** Watches one key. */
    public static WatchSpec key(Bytes key) {
        return of(KeyRange.single(key));
    }

    /** Watches all keys with a prefix. */
    public static WatchSpec prefix(Bytes prefix) {
        return of(KeyRange.prefix(prefix));
    }

    /**
     * Starts with the changes of this revision, which may be in the past.
     *
     * @param revision at least 1
     */
    public WatchSpec from(long revision) {
        if (revision < 1) {
            throw new IllegalArgumentException("a revision must be at least 1, not " + revision);
        }
        return new WatchSpec(keys, settings.toBuilder().setStartRevision(revision).build());
    }

    /** Includes the previous item with each change. */
    public WatchSpec withPrevious() {
        return new WatchSpec(keys, settings.toBuilder().setPrevKv(true).build());
    }

    /** Lets the server report progress periodically while nothing changes. */
    public WatchSpec withProgress() {
        return new WatchSpec(keys, settings.toBuilder().setProgressNotify(true).build());
    }

    /** Omits deletions. */
    public WatchSpec putsOnly() {
        return new WatchSpec(keys, settings.toBuilder().addFilters(FilterType.NODELETE).build());
    }

    /** Omits puts. */
    public WatchSpec deletesOnly() {
        return new WatchSpec(keys, settings.toBuilder().addFilters(FilterType.NOPUT).build());
    }

    WatchCreateRequest toRequest(Namespace namespace) {
        Namespace.Interval interval = namespace.interval(keys);
        return settings.toBuilder().setKey(interval.key()).setRangeEnd(interval.end()).build();
    }

    @Override
    public String toString() {
        return "WatchSpec " + keys + " " + settings.toString().replace('\n', ' ').strip();
    }
}
