/** The threads that all replicas of a member share, and that divide their time fairly. */
@NullMarked
package dev.plinth.keyspaces.threads;

import org.jspecify.annotations.NullMarked;
