/**
 * The commands of {@code plinth bench} that start servers and compare them. The code calls each
 * compared server a <em>peer</em>, after the flag {@code --peer}; this does not mean a peer in
 * raft. The load comes from outside, through gRPC, so any server that speaks etcd's protocol can
 * take part.
 *
 * <p>A comparison extends {@code PeerMeasurement} and is listed in {@code PeerCommands}. {@code
 * CtlCommand} and {@code StarvationCommand} are short examples. All comparisons, also those in the
 * packages {@code keyspaces}, {@code restarts} and {@code slowdisk}, are made of the same parts:
 *
 * <ul>
 *   <li><b>Starting servers:</b> {@code PeerFlags.startAll} starts a {@code PeerCluster} of each
 *       peer, and {@code startAlone} starts one for a single peer. Closing the result stops the
 *       members and deletes their data.
 *   <li><b>Applying load:</b> {@code ClosedLoop} makes calls as fast as the server responds, {@code
 *       PacedPuts} makes puts at a steady rate, and {@code WatchFanOut} opens many watchers. Each
 *       uses one thread, so that it costs every server the same CPU time. {@code GoLoad} runs
 *       etcd's Go client, and {@code PeerCluster.connect} creates a Java client.
 *   <li><b>Repeating:</b> {@code PeerMeasurement.measureInRounds} measures running clusters in
 *       turn. It is based on {@code Rounds}, which also serves for a warm-up round, for a new
 *       cluster in each round, and for columns that are not servers.
 *   <li><b>Printing:</b> a record holds the results of one round, and a list of {@code Figure}s
 *       defines the lines of the table. {@code PeerMeasurement.print} prints their medians, ranges
 *       and ratios, and {@code RunsTable} sums up several such tables.
 * </ul>
 */
@NullMarked
package dev.plinth.lab.compare;

import org.jspecify.annotations.NullMarked;
