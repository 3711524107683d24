/** Keeps the secrets in flags, variables and URLs out of logs and messages. */
@NullMarked
package dev.plinth.server.secrets;

import org.jspecify.annotations.NullMarked;
