/**
 * The rules of {@code plinth ctl doctor}. They read a member's metrics in their text form, so they
 * work inside a member and, from outside, on etcd too.
 */
@NullMarked
package dev.plinth.server.doctor;

import org.jspecify.annotations.NullMarked;
