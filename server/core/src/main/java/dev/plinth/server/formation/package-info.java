/** How a member without a log founds a cluster or joins one. */
@NullMarked
package dev.plinth.server.formation;

import org.jspecify.annotations.NullMarked;
