package dev.plinth.client;

import java.time.Duration;
import java.util.List;

/**
 * The state of a lease.
 *
 * @param id id of the lease
 * @param left time until the lease expires
 * @param granted the granted time to live
 * @param keys the attached keys in no particular order, if requested; a client from {@link
 *     PlinthClient#namespace(Bytes)} omits the keys outside its prefix
 */
public record LeaseInfo(
        Header header, long id, Duration left, Duration granted, List<Bytes> keys) {}
