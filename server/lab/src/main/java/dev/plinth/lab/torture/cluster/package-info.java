/**
 * The members of a round as processes, with the proxies and the small disk through which faults
 * reach them.
 */
@NullMarked
package dev.plinth.lab.torture.cluster;

import org.jspecify.annotations.NullMarked;
