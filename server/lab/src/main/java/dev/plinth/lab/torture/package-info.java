/**
 * {@code plinth torture}: runs real members on loopback, injects faults while clients work, and
 * checks what the clients saw.
 *
 * <p>A {@link dev.plinth.lab.torture.TortureCampaign} runs rounds. Each has a fresh {@link
 * dev.plinth.lab.torture.cluster.TortureCluster}, one {@link
 * dev.plinth.lab.torture.traffic.Traffic} and the faults of its {@link
 * dev.plinth.lab.torture.RoundPlan}. Clients record each call as an {@link
 * dev.plinth.lab.torture.history.Operation}, watchers fill the {@link
 * dev.plinth.lab.torture.history.ChangeLog}, and {@link dev.plinth.lab.torture.history.StoreCheck}
 * compares the two when the round is over. A {@link dev.plinth.lab.torture.StoreRun} does that for
 * one store: the main one, or a keyspace.
 */
@NullMarked
package dev.plinth.lab.torture;

import org.jspecify.annotations.NullMarked;
