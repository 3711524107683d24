/** Finds the files that users name, in the same way as etcd. */
@NullMarked
package dev.plinth.server.files;

import org.jspecify.annotations.NullMarked;
