/**
 * Implements {@code plinth util}, which works on files and backups without a running member. It
 * also runs under the name {@code etcdutl}.
 */
@NullMarked
package dev.plinth.tools.util;

import org.jspecify.annotations.NullMarked;
