/**
 * The conditions under which users run a cluster, recreated on one machine: TLS, a CPU limit, a
 * slow disk, and network latency between the members.
 */
@NullMarked
package dev.plinth.lab.conditions;

import org.jspecify.annotations.NullMarked;
