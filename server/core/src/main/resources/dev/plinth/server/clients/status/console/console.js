// What the member says of itself, asked again every other second while the page is looked at.
import { call, isRelayed, logIn, logOut, page, wantsLogin } from './calls.js';
import { askOthers, diskAlarms, diskAlarmsOfOther, diskState, diskStateOfOther } from './disks.js';
import { examine } from './insight.js';
import { showLatency } from './latency.js';
import { parseMetrics, series, total } from './metrics.js';
import { nameText } from './values.js';
import { byId, bytes, duration, element, facts, grouped, hexId, number, short, table } from './view.js';
import './keys.js';
import './leases.js';

const REFRESH_MILLIS = 2000;

/** Areas of one bar: class, words, bytes. */
function map(title, parts, className) {
  const whole = parts.reduce((sum, [, , part]) => sum + part, 0) || 1;
  const bar = element('div', undefined, `map ${className}`);
  bar.setAttribute('role', 'img');
  bar.setAttribute('aria-label', `${title}: ${parts.map(([, words, part]) => `${bytes(part)} ${words}`).join(', ')}`);
  const legend = element('ul', undefined, 'legend');
  for (const [name, words, part] of parts) {
    const area = element('i', undefined, `${name}${part ? ' some' : ''}`);
    area.style.width = `${100 * part / whole}%`;
    bar.append(area);
    legend.append(element('li', `${bytes(part)} ${words}`, name));
  }
  return [bar, legend];
}

function showSpace(status, metrics) {
  const size = Number(status.dbSize || 0), used = Math.min(size, Number(status.dbSizeInUse || 0));
  const quota = Number(status.dbSizeQuota || 0);
  byId('space').replaceChildren(
    ...map('File', [['used', 'in use', used], ['free', 'free in the file', size - used]], ''),
    ...(quota > 0 ? map('Quota', [['used', 'taken by the file', size], ['rest', 'left of the quota', Math.max(0, quota - size)]], 'thin') : []));
  facts(byId('space-facts'), [
    ['Quota', quota > 0 ? `${bytes(quota)}, ${(100 * size / quota).toFixed(1)} % taken` : 'none'],
    ['Keys', grouped(total(metrics, 'etcd_debugging_mvcc_keys_total'))],
    ['Not yet in the file', bytes(total(metrics, 'plinth_disk_backend_buffered_bytes'))],
    ...(total(metrics, 'plinth_wal_stall_seconds') > 0 ? [['Not yet in the log',
      `${bytes(total(metrics, 'plinth_wal_unstored_bytes'))} of at most ${bytes(total(metrics, 'plinth_wal_unstored_limit_bytes'))}, stalled for ${duration(total(metrics, 'plinth_wal_stall_seconds'))}`]] : []),
    ['Segments of the log', grouped(total(metrics, 'plinth_wal_segments'))],
    ['Memory of the index', bytes(total(metrics, 'plinth_mvcc_index_memory_bytes'))],
    ['Reads under way', grouped(total(metrics, 'etcd_mvcc_db_open_read_transactions'))],
  ]);
}

const REMEDIES = {
  NOSPACE: 'The database has reached its quota and takes no writes. Compact the history, defragment each member, then: etcdctl alarm disarm',
  CORRUPT: 'The member’s data differs from the others’. Remove the member, clear its data directory, and add it again.',
  'no leader': 'No member is elected, so nothing can be written or read for certain. Start members until more than half of them run, and see that they reach each other.',
};

// The status tells alarms as "memberID:123 alarm:NOSPACE ", and other complaints in words.
function showAlarms(errors, moreTexts) {
  byId('alarms-section').hidden = errors.length + moreTexts.length === 0;
  const texts = errors.map((error) => {
    const alarm = /memberID:(\d+) alarm:(\w+)/.exec(error);
    if (alarm) return `${alarm[2]} on member ${hexId(alarm[1])}. ${REMEDIES[alarm[2]] || ''}`;
    return `${error}. ${error.endsWith('no leader') ? REMEDIES['no leader'] : ''}`;
  }).concat(moreTexts);
  // An alert is read aloud when it changes.
  if ([...byId('alarms').children].map((one) => one.textContent).join() === texts.join()) return;
  byId('alarms').replaceChildren(...texts.map((text) => element('li', text)));
}

const roleOf = (member, leader) => (member.ID === leader ? 'leader' : member.isLearner ? 'learner' : 'follower');

const nameOf = (member) => (member.name ? nameText(member.name) : hexId(member.ID));

const isReached = (member, metrics) =>
  series(metrics, 'etcd_network_active_peers').some((one) => one.labels.Remote === hexId(member.ID) && one.value > 0);

/** A member can be healthy while the cluster has no spare member left. */
function alarmsOfOther(member, metrics) {
  return member.isLearner || isReached(member, metrics) ? diskAlarmsOfOther(nameOf(member), member.ID)
    : [`${nameOf(member)} is not reached. See that it runs, and stop no other member.`];
}

/** Links to the members' own consoles. Whoever uses plinth ctl console has usually not enabled those. */
function addresses(urls) {
  if (isRelayed) return urls.join(' ');
  const made = element('span');
  urls.forEach((url, at) => {
    const link = element('a', url);
    link.href = `${url}/console`;
    link.rel = 'noreferrer';
    made.append(at ? ' ' : '', /^https?:/.test(url) ? link : url);
  });
  return made;
}

function showMembers(members, status, metrics) {
  const own = status.header.member_id, leads = status.leader === own;
  const stored = new Map(series(metrics, 'plinth_raft_member_match_index').map((one) => [one.labels.member, one.value]));
  const state = (member) => {
    if (!member.name) return element('span', 'not started', 'bad');
    if (member.ID === own) return element('span', 'this member', 'good');
    return isReached(member, metrics) ? element('span', 'reached', 'good') : element('span', 'not reached', 'bad');
  };
  const behind = (member) => {
    const index = stored.get(hexId(member.ID));
    return index === undefined ? '–' : grouped(Math.max(0, Number(status.raftIndex || 0) - index));
  };
  table(byId('members'), ['Name', short('Id'), short('Role'), short('State'), 'Disk',
    ...(leads ? [number('Entries behind')] : []), 'Clients', 'Peers'],
  members.map((member) => [nameText(member.name || '–'), hexId(member.ID), roleOf(member, status.leader), state(member),
    member.ID === own ? diskState(metrics) : diskStateOfOther(member.ID),
    ...(leads ? [behind(member)] : []), addresses(member.clientURLs || []), (member.peerURLs || []).join(' ')]));
  byId('members-note').textContent = leads || members.length < 2 ? ''
    : 'How far each member’s log reaches is known to the leader: see its console.';
}

function showMember(status, metrics, checks) {
  const applied = BigInt(status.raftAppliedIndex || 0), index = BigInt(status.raftIndex || 0);
  facts(byId('facts'), [
    ['Id', hexId(status.header.member_id)],
    ['Version of etcd', status.version],
    ['Cluster', hexId(status.header.cluster_id)],
    ['Role', status.leader === status.header.member_id ? 'leader' : status.isLearner ? 'learner' : 'follower'],
    ['Raft term', grouped(status.raftTerm || 0)],
    ['Raft index', grouped(index)],
    ['Applied', index === applied ? grouped(applied) : `${grouped(applied)}, ${grouped(index - applied)} waiting`],
    ['Elections seen', grouped(total(metrics, 'etcd_server_leader_changes_seen_total'))],
    ['Revision', grouped(status.header.revision || 0)],
    ['Compacted up to', grouped(Math.max(0, total(metrics, 'etcd_debugging_mvcc_compact_revision')))],
    ['Resident memory', bytes(total(metrics, 'process_resident_memory_bytes'))],
  ]);
  byId('checks').replaceChildren(...checks.map((line) => {
    const fine = line.startsWith('[+]');
    return element('li', `${fine ? '✓' : '✗'} ${line.slice(3).replaceAll('_', ' ')}`, fine ? 'good' : 'bad');
  }));
}

function showActivity(metrics) {
  const count = (name) => grouped(total(metrics, name));
  facts(byId('activity'), [
    ['Watch streams', count('etcd_debugging_mvcc_watch_stream_total')],
    ['Watchers', count('etcd_debugging_mvcc_watcher_total')],
    ['Watchers behind', count('etcd_debugging_mvcc_slow_watcher_total')],
    ['Events sent', count('etcd_debugging_mvcc_events_total')],
    ['Leases granted', count('etcd_debugging_lease_granted_total')],
    ['Leases renewed', count('etcd_debugging_lease_renewed_total')],
    ['Leases revoked', count('etcd_debugging_lease_revoked_total')],
    ['Leases expired', count('etcd_debugging_server_lease_expired_total')],
  ]);
}

function verdict(text, isGood) {
  // A status is read aloud when it changes.
  if (byId('verdict').textContent !== text) byId('verdict').textContent = text;
  byId('verdict').className = isGood ? 'good' : 'bad';
}

let answeredAt;
let examinedState = '';

/** Each examination is a line in the audit log, so the page repeats it only when the state changes. */
function examineIfChanged() {
  const state = [byId('verdict'), byId('alarms'), byId('session-user')].map((one) => one.textContent).join();
  if (state !== examinedState) examine();
  examinedState = state;
}

async function refresh() {
  try {
    const [status, list, metricsText, ready, live, disk] = await Promise.all([
      call('/v3/maintenance/status'), call('/v3/cluster/member/list'),
      page('/metrics'), page('/readyz?verbose'), page('/livez?verbose'),
      page('/livez/disk_stall?verbose')]);
    const metrics = parseMetrics(metricsText);
    const checks = [...new Set((ready + live + disk).split('\n'))].filter((line) => line.startsWith('['));
    const members = (list.members || []).sort((a, b) => nameOf(a).localeCompare(nameOf(b), 'en', { numeric: true }));
    const ownId = status.header.member_id, name = nameOf(members.find((one) => one.ID === ownId) || { ID: ownId });
    byId('own-name').textContent = name;
    document.title = `${name} · Plinth console`;
    askOthers(members, ownId);
    showMembers(members, status, metrics);
    showMember(status, metrics, checks);
    showSpace(status, metrics);
    showLatency(metrics);
    const diskTexts = diskAlarms(name, metrics);
    const otherTexts = members.filter((one) => one.ID !== ownId).flatMap((one) => alarmsOfOther(one, metrics));
    showAlarms(status.errors || [], [...diskTexts, ...otherTexts]);
    showActivity(metrics);
    const failed = checks.filter((line) => line.startsWith('[-]')).length;
    // The check of the disk fails even while the member serves.
    const serves = !(ready + live).includes('[-]') && !(status.errors || []).length;
    if (serves && diskTexts.length) verdict('Serves, but its disk is slow', false);
    else if (failed) verdict(`Not healthy: ${failed} of ${checks.length} checks fail`, false);
    else if ((status.errors || []).length) verdict('Healthy, but there is an alarm', false);
    else if (otherTexts.length) verdict('Healthy, but another member is not', false);
    else verdict('Healthy', true);
    answeredAt = new Date();
    byId('login').hidden = true;
    document.querySelector('main').hidden = false;
    examineIfChanged();
  } catch (failure) {
    const isRefused = wantsLogin(failure);
    if (isRefused) byId('session').hidden = document.querySelector('main').hidden = true;
    byId('login').hidden = !isRefused;
    const age = answeredAt ? `. This page shows the state at ${answeredAt.toLocaleTimeString()}` : '';
    verdict(isRefused ? 'Log in to see more' : `No answer: ${failure.message}${age}`, false);
  }
}

async function refreshWhileLookedAt() {
  if (!document.hidden) await refresh();
  setTimeout(refreshWhileLookedAt, REFRESH_MILLIS);
}

byId('login').onsubmit = async (event) => {
  event.preventDefault();
  try {
    await logIn(byId('user').value, byId('password').value);
    byId('session-user').textContent = byId('user').value;
    byId('session').hidden = false;
    byId('login-error').textContent = '';
    await refresh();
  } catch (failure) {
    byId('login-error').textContent = failure.message;
  } finally {
    byId('password').value = '';
  }
};

// What was shown to the user is not left for the next one.
byId('logout').onclick = () => { logOut(); location.reload(); };

refreshWhileLookedAt();
