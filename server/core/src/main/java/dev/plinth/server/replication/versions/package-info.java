/**
 * The version of the cluster: raising it when all members allow that, and lowering it for a
 * downgrade. And the prefix quotas, which are off while a member runs etcd.
 */
@NullMarked
package dev.plinth.server.replication.versions;

import org.jspecify.annotations.NullMarked;
