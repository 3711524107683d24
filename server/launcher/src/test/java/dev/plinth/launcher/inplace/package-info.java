/** Runs the same shell scripts with etcd and with Plinth, in unusual surroundings. */
@NullMarked
package dev.plinth.launcher.inplace;

import org.jspecify.annotations.NullMarked;
