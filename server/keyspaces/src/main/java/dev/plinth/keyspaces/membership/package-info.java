/**
 * Makes all keyspaces follow the cluster's members, and spreads their leaders. Read {@link
 * dev.plinth.keyspaces.membership.MembershipController} first. {@code GroupPlanner} and the classes
 * whose names end in {@code Rules} have no side effects, and only {@link
 * dev.plinth.keyspaces.membership.MembershipEndpoint} knows sockets.
 */
@NullMarked
package dev.plinth.keyspaces.membership;

import org.jspecify.annotations.NullMarked;
