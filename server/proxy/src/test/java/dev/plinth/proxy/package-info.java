/** Tests of the commands that stand between clients and a cluster. */
@NullMarked
package dev.plinth.proxy;

import org.jspecify.annotations.NullMarked;
