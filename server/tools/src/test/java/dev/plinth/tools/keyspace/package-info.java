@NullMarked
package dev.plinth.tools.keyspace;

import org.jspecify.annotations.NullMarked;
