/** Tests of the doctor's rules. */
@NullMarked
package dev.plinth.server.doctor;

import org.jspecify.annotations.NullMarked;
