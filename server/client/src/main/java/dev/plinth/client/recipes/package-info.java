/**
 * Building blocks for coordination between programs: sessions, locks, elections, software
 * transactional memory, barriers and queues. Keys are compatible with etcd's Go client, so programs
 * with either client can share a lock or an election.
 *
 * <p>None of these can guarantee mutual exclusion on its own: a program that was paused for longer
 * than its session's time to live does not yet know that it has lost the lock. So send a fencing
 * token with every request to another system, and make every write to the cluster conditional on
 * still holding the lock. Locks and elections provide both the token and the condition.
 *
 * <p>Methods that wait are made for virtual threads and stop when the thread is interrupted.
 */
@NullMarked
package dev.plinth.client.recipes;

import org.jspecify.annotations.NullMarked;
