/** Tests the tool with files and sessions recorded with bbolt. */
@NullMarked
package dev.plinth.bolt;

import org.jspecify.annotations.NullMarked;
