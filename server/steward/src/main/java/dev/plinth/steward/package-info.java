/**
 * The steward: everything that a member does to its cluster without being asked. That is automatic
 * repair, the autopilot, and following a StatefulSet.
 *
 * <p>Read {@link dev.plinth.steward.Steward} first, and then {@link
 * dev.plinth.steward.rules.Safety}. {@link dev.plinth.steward.StewardAssembly} puts the parts
 * together without sockets or threads, so the simulator runs the same code as a server. {@code
 * StewardExtension} adds the sockets and threads.
 */
@NullMarked
package dev.plinth.steward;

import org.jspecify.annotations.NullMarked;
