/** Keyspaces that come and go during a round, and the checks of all keyspaces at its end. */
@NullMarked
package dev.plinth.lab.torture.keyspaces;

import org.jspecify.annotations.NullMarked;
