/**
 * Makes all keyspaces follow the cluster's members, and spreads their leaders. Read {@link
 * dev.plinth.keyspaces.members.Members} first. The classes named {@code Rules} are pure, and only
 * {@link dev.plinth.keyspaces.members.MembersPort} knows sockets.
 */
@NullMarked
package dev.plinth.keyspaces.members;

import org.jspecify.annotations.NullMarked;
