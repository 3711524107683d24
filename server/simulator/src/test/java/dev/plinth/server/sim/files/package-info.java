/**
 * Checks that the files which a simulated crash leaves are safe for etcd and for older releases.
 */
@NullMarked
package dev.plinth.server.sim.files;

import org.jspecify.annotations.NullMarked;
