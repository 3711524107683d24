/**
 * {@code --stateful-set}: the pods of a Kubernetes StatefulSet keep one cluster without a
 * Kubernetes operator. No pod requests a change of the membership: the leader asks the pods and the
 * API server, and decides.
 *
 * <p>All decisions are pure functions: {@code StartRules} for a pod without a member, {@code
 * LeaderRules} and {@code ReplicaRules} for the leader, and {@code LeaderlessRules} for a member
 * that has no leader.
 */
@NullMarked
package dev.plinth.steward.statefulset;

import org.jspecify.annotations.NullMarked;
