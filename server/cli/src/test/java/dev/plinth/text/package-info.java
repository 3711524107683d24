@NullMarked
package dev.plinth.text;

import org.jspecify.annotations.NullMarked;
