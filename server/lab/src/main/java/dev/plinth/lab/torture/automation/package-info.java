/** Checks of what a cluster does for itself: its autopilot and its backup. */
@NullMarked
package dev.plinth.lab.torture.automation;

import org.jspecify.annotations.NullMarked;
