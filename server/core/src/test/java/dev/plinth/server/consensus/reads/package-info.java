/** Tests of the rounds of reads. */
@NullMarked
package dev.plinth.server.consensus.reads;

import org.jspecify.annotations.NullMarked;
