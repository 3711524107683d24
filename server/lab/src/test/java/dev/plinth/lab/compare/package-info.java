@NullMarked
package dev.plinth.lab.compare;

import org.jspecify.annotations.NullMarked;
