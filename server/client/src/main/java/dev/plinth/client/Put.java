package dev.plinth.client;

import dev.plinth.api.etcdserverpb.PutRequest;

/** A request to write a key. Immutable: each setter returns a new request. */
public final class Put implements Op {
    private final Bytes key;

    /** The request without its key. */
    private final PutRequest settings;

    private Put(Bytes key, PutRequest settings) {
        this.key = key;
        this.settings = settings;
    }

    /** Writes a value without a lease. */
    public static Put of(Bytes key, Bytes value) {
        return new Put(key, PutRequest.newBuilder().setValue(value.content()).build());
    }

    /** Writes the key again with its current value, for example to change only its lease. */
    public static Put sameValue(Bytes key) {
        return new Put(key, PutRequest.newBuilder().setIgnoreValue(true).build());
    }

    /**
     * Attaches the key to a lease: when the lease ends, the key is deleted. The id 0 means no
     * lease.
     */
    public Put lease(long id) {
        return new Put(key, settings.toBuilder().setLease(id).build());
    }

    /** Keeps the current lease of the key. */
    public Put sameLease() {
        return new Put(key, settings.toBuilder().setIgnoreLease(true).build());
    }

    /** Includes the previous item in the result. */
    public Put withPrevious() {
        return new Put(key, settings.toBuilder().setPrevKv(true).build());
    }

    PutRequest toRequest(Namespace namespace) {
        return settings.toBuilder().setKey(namespace.prefixedKey(key)).build();
    }

    @Override
    public String toString() {
        return "Put " + key;
    }
}
