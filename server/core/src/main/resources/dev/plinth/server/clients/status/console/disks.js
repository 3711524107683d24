// The state of each member's disk. A member serves its clients while its disk is slow, so only its metrics tell.
import { isRelayed, page } from './calls.js';
import { histogram, labelValues, observations, parseMetrics, quantile, series, total } from './metrics.js';
import { nameText } from './values.js';
import { duration, element, hexId } from './view.js';

const STUTTER_SHARE = 0.1;

/** The last metrics of the other members by their IDs; null for one that has not answered. */
const others = new Map();
const asked = new Set();

/** Asks the other members in the background, so that one that hangs does not hold up the page. */
export function askOthers(members, ownId) {
  for (const { ID: id } of isRelayed ? members : []) {
    if (id === ownId || asked.has(id)) continue;
    asked.add(id);
    page(`/members/${hexId(id)}/metrics`).then(parseMetrics, () => new Map()).then((metrics) => {
      // An advertised URL such as localhost can lead to another member.
      others.set(id, labelValues(metrics, 'etcd_server_id', 'server_id').includes(hexId(id)) ? metrics : null);
      asked.delete(id);
    });
  }
}

export function diskState(metrics) {
  const stall = total(metrics, 'plinth_wal_stall_seconds'), slow = total(metrics, 'plinth_wal_slow_sync_ratio');
  if (stall > 0) return element('span', `stalls for ${duration(stall)}`, 'bad');
  if (total(metrics, 'plinth_disk_read_stall_seconds') > 0) return element('span', 'a read hangs', 'bad');
  if (slow >= STUTTER_SHARE) return element('span', `slow for ${Math.round(100 * slow)} % of the last minute`, 'bad');
  const syncs = histogram(metrics, 'etcd_disk_wal_fsync_duration_seconds');
  return observations(syncs) ? `sync p99 ≤ ${duration(quantile(syncs, .99))}` : 'no sync yet';
}

/** What is wrong with a member's disk, also if its clients do not notice it. */
export function diskAlarms(name, metrics) {
  const { directory, device } = series(metrics, 'plinth_wal_location')[0]?.labels || {};
  const disk = `The disk of ${name}${directory ? ` (${nameText(device)}, with the log in ${nameText(directory)})` : ''}`;
  const advice = 'Look at the kernel’s log, and stop no other member.';
  const alarms = [];
  if (total(metrics, 'plinth_wal_stall_seconds') > 0) {
    const spare = total(metrics, 'plinth_server_spare_voters');
    const margin = spare > 0 ? `At most ${spare} more ${spare === 1 ? 'voter' : 'voters'} can fail` : 'The cluster has no spare member';
    alarms.push(`${disk} stalls. ${margin} meanwhile. ${advice}`);
  } else if (total(metrics, 'plinth_wal_slow_sync_ratio') >= STUTTER_SHARE) {
    alarms.push(`${disk} was slow for much of the last minute. Look for a throttled volume, or another program that writes to it.`);
  }
  if (total(metrics, 'plinth_disk_read_stall_seconds') > 0) alarms.push(`A read from the database file of ${name} hangs. ${advice}`);
  return alarms;
}

export const diskAlarmsOfOther = (name, id) => (others.get(id) ? diskAlarms(name, others.get(id)) : []);

export function diskStateOfOther(id) {
  if (!isRelayed) return element('span', 'see its console', 'soft');
  if (!others.has(id)) return element('span', 'asking …', 'soft');
  return others.get(id) ? diskState(others.get(id)) : element('span', 'no answer', 'bad');
}
